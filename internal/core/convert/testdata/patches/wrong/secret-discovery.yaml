# Identity of the cluster.
# contract: v1.14
# machine-type: worker
# want: DiscoveryIdentityConfig
# want: secrets bundle
apiVersion: v1alpha1
kind: DiscoveryIdentityConfig
clusterID: Y4Njfg8q2YDv2K1nQUpgeNtafrU/F8A81WLJ03mFZOk=
clusterSecret: gzLKv/h72GFJieOOpN1yN21ZlLtlbfIz1pCdEt33VhE=
