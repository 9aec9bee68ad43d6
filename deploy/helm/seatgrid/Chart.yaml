apiVersion: v2
name: seatgrid
description: A seat inventory cluster with an HTTP API and a web shop
type: application
version: 0.6.0
appVersion: "0.6.0"
# For StatefulSet start ordinals, the pod index label and the sleep hook.
kubeVersion: ">=1.30.0-0"
