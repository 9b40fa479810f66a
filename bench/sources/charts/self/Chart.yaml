apiVersion: v2
name: self
version: 1.0.0
