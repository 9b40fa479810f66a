"""What a command reports, and which parts of the plan the report needs.

These terms are used only here, and in the summaries that discovery stores for this package:

- A *summary* has the kinds, namespaces and links of a part, exactly or as an upper bound.
- A *link* is a name through which objects affect each other, such as an autoscaler's workload.
- A *footprint* is the clusters and namespaces on which an object acts.
- The *demand* is the skipped parts that a selection needs: the selected parts and their context.
"""
