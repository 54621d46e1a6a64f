---

kubelet-arg:
- max-pods=150

