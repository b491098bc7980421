status -f json:
  status: 0
  stdout: '{"fsid":"c2d4a31e-0cdb-4a7d-8334-f2f5616743b2","health":{"status":"HEALTH_OK","checks":{},"mutes":[]},"election_epoch":8,"quorum":[0,1,2],"quorum_names":["a","b","c"],"quorum_age":40,"monmap":{"epoch":1,"min_mon_release_name":"pacific","num_mons":3},"osdmap":{"epoch":19,"num_osds":4,"num_up_osds":4,"osd_up_since":1798823339,"num_in_osds":4,"osd_in_since":1798823330,"num_remapped_pgs":0},"pgmap":{"pgs_by_state":[{"state_name":"active+clean","count":32}],"num_pgs":32,"num_pools":1,"num_objects":200,"data_bytes":13107200,"bytes_used":1256882176,"bytes_avail":7333052416,"bytes_total":8589934592,"write_bytes_sec":581306,"read_op_per_sec":0,"write_op_per_sec":8},"fsmap":{"epoch":1,"by_rank":[],"up:standby":0},"mgrmap":{"available":true,"num_standbys":0,"modules":["iostat"],"services":{}},"servicemap":{"epoch":1,"modified":"2027-01-01T17:08:39.157593+0000","services":{}},"progress_events":{}}'
osd tree -f json:
  status: 0
  stdout: '{"nodes":[{"id":-1,"name":"default","type":"root","type_id":11,"children":[-9,-7,-5,-3]},{"id":-3,"name":"node-0","type":"host","type_id":1,"pool_weights":{},"children":[0]},{"id":0,"device_class":"hdd","name":"osd.0","type":"osd","type_id":0,"crush_weight":0.0019989013671875,"depth":2,"pool_weights":{},"exists":1,"status":"up","reweight":1,"primary_affinity":1},{"id":-5,"name":"node-1","type":"host","type_id":1,"pool_weights":{},"children":[1]},{"id":1,"device_class":"hdd","name":"osd.1","type":"osd","type_id":0,"crush_weight":0.0019989013671875,"depth":2,"pool_weights":{},"exists":1,"status":"up","reweight":1,"primary_affinity":1},{"id":-7,"name":"node-2","type":"host","type_id":1,"pool_weights":{},"children":[2]},{"id":2,"device_class":"hdd","name":"osd.2","type":"osd","type_id":0,"crush_weight":0.0019989013671875,"depth":2,"pool_weights":{},"exists":1,"status":"up","reweight":1,"primary_affinity":1},{"id":-9,"name":"node-3","type":"host","type_id":1,"pool_weights":{},"children":[3]},{"id":3,"device_class":"hdd","name":"osd.3","type":"osd","type_id":0,"crush_weight":0.0019989013671875,"depth":2,"pool_weights":{},"exists":1,"status":"up","reweight":1,"primary_affinity":1}],"stray":[]}'
osd ok-to-stop 0:
  status: 0
  stdout: '{"ok_to_stop":true,"osds":[0],"num_ok_pgs":21,"num_not_ok_pgs":0,"ok_become_degraded":["1.1","1.2","1.3","1.5","1.8","1.9","1.b","1.c","1.d","1.e","1.f","1.11","1.13","1.14","1.16","1.17","1.18","1.1b","1.1c","1.1d","1.1f"]}'
osd ok-to-stop 3:
  status: 0
  stdout: '{"ok_to_stop":true,"osds":[3],"num_ok_pgs":27,"num_not_ok_pgs":0,"ok_become_degraded":["1.0","1.1","1.2","1.3","1.4","1.5","1.6","1.7","1.9","1.a","1.b","1.c","1.d","1.10","1.11","1.12","1.14","1.15","1.16","1.17","1.18","1.19","1.1a","1.1b","1.1d","1.1e","1.1f"]}'
osd safe-to-destroy 3:
  status: 16
  stderr: 'Error EBUSY: OSD(s) 3 have 27 pgs currently mapped to them.'
