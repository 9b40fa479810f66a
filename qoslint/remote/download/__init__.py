"""Downloads of remote sources. This is the only package that uses the network."""
