# A CA for this cluster alone, and the secrets of its nodes, which notice renewals by themselves.
apiVersion: cert-manager.io/v1
kind: Issuer
metadata:
  name: diskeyval-self-signed
spec:
  selfSigned: {}
---
apiVersion: cert-manager.io/v1
kind: Certificate
metadata:
  name: diskeyval-ca
spec:
  secretName: diskeyval-ca
  isCA: true
  commonName: diskeyval CA
  duration: 87600h
  # With another key, renewed nodes and the others would not trust each other.
  privateKey: {algorithm: ECDSA, rotationPolicy: Never}
  issuerRef: {name: diskeyval-self-signed}
---
apiVersion: cert-manager.io/v1
kind: Issuer
metadata:
  name: diskeyval
spec:
  ca: {secretName: diskeyval-ca}
---
apiVersion: cert-manager.io/v1
kind: Certificate
metadata:
  name: diskeyval-0
spec:
  secretName: diskeyval-0
  commonName: diskeyval-0
  uris: ["spiffe://diskeyval/diskeyval-0"]
  dnsNames: [diskeyval, diskeyval-0.diskeyval-nodes]
  usages: [digital signature, server auth, client auth]
  duration: 4320h
  privateKey: {algorithm: ECDSA}
  issuerRef: {name: diskeyval}
---
apiVersion: cert-manager.io/v1
kind: Certificate
metadata:
  name: diskeyval-1
spec:
  secretName: diskeyval-1
  commonName: diskeyval-1
  uris: ["spiffe://diskeyval/diskeyval-1"]
  dnsNames: [diskeyval, diskeyval-1.diskeyval-nodes]
  usages: [digital signature, server auth, client auth]
  duration: 4320h
  privateKey: {algorithm: ECDSA}
  issuerRef: {name: diskeyval}
---
apiVersion: cert-manager.io/v1
kind: Certificate
metadata:
  name: diskeyval-2
spec:
  secretName: diskeyval-2
  commonName: diskeyval-2
  uris: ["spiffe://diskeyval/diskeyval-2"]
  dnsNames: [diskeyval, diskeyval-2.diskeyval-nodes]
  usages: [digital signature, server auth, client auth]
  duration: 4320h
  privateKey: {algorithm: ECDSA}
  issuerRef: {name: diskeyval}
