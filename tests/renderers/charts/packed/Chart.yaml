apiVersion: v2
name: packed
version: 2.1.4
