apiVersion: v2
name: sextant
description: A PostgreSQL-compatible database that keeps six copies of its data in three zones
type: application
version: 0.1.0
appVersion: 0.5.0
kubeVersion: ">=1.27.0-0"
