server_name: app
report_stats: false
trusted_key_servers: []
macaroon_secret_key: only-for-this-test
listeners: [{ port: 8008, type: http, bind_addresses: ["0.0.0.0"], resources: [{ names: [client] }] }]
database: { name: psycopg2, args: { user: postgres, dbname: postgres, host: db, cp_min: 5, cp_max: 10 } }
enable_registration: true
enable_registration_without_verification: true
rc_message: { per_second: 100, burst_count: 100 }
rc_room_creation: { per_second: 100, burst_count: 100 }
