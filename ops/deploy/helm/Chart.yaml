apiVersion: v2
name: ringtail
description: A ring of Ringtail web analytics nodes
type: application
version: 0.1.0
appVersion: 0.1.0
kubeVersion: ">=1.25.0-0"
