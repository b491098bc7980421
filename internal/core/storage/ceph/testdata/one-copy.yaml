osd ok-to-stop 0:
  status: 16
  stdout: '{"ok_to_stop":false,"osds":[0],"num_ok_pgs":0,"num_not_ok_pgs":11,"bad_become_inactive":["1.2","1.3","1.b","1.c","1.11","1.13","1.14","1.16","1.18","1.1d","1.1f"]}'
  stderr: 'Error EBUSY: unsafe to stop osd(s) at this time (11 PGs are or would become offline)'
