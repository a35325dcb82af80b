base-url: "http://ntfy"
cache-file: "/cache.db"
attachment-cache-dir: "/attachments"
visitor-request-limit-burst: 100000 # the default, 60, is less than one run sends
