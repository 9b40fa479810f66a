"""QOS2xx: API validation, LimitRanges and RuntimeClasses."""
