"""Resolution of Argo CD, Flux, helmfile, Fleet and k3s deployers to render targets."""
