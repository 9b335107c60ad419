apiVersion: v2
name: zkl
description: Three zkl servers with TLS, a policy and a nightly backup
version: 0.15.0
appVersion: 0.15.0
kubeVersion: '>=1.30.0-0'
