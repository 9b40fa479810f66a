"""Resolution of Argo CD and Flux objects to render targets."""
