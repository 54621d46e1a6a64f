# "task apply" applies every manifest in this directory, and deletes the objects that you remove from it.
apiVersion: v1
kind: Namespace
metadata: { name: apps }
