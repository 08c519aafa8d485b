"""The applications' data, with a folder for each feature.

The modules here create the Pulumi resources for that data, and the gates that its services await.
"""
