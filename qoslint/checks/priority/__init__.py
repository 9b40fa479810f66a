"""QOS3xx: pod priority and PriorityClasses."""
