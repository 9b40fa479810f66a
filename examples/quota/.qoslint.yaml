# A namespace with a ResourceQuota for memory and storage.
kubernetes: "1.36"
