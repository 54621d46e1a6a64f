extra: { d: extra, second: more, e: "{{ a }}-extra" }
