# Password and token at once.
# contract: v1.14
# machine-type: worker
# want: RegistryAuthConfig
# want: only one of
apiVersion: v1alpha1
kind: RegistryAuthConfig
name: harbor.corp.example.com
username: robot
password: hunter2-9sKd4LwXb6Rc
identityToken: eyJhbGciOiJSUzI1NiJ9.hunter2.c2ln
