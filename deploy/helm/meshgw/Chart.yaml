apiVersion: v2
name: meshgw
description: The meshgw nodes of one region, an API gateway without a control plane
type: application
version: 0.11.0-dev
appVersion: "0.11.0-dev"
kubeVersion: ">=1.30.0-0"
home: https://github.com/meshgw/meshgw
