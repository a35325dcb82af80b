"""A blog with an API for tokens, and forms for sessions. With `careless`, it counts likes without a transaction."""
import gzip, http.server, json, secrets, sqlite3, sys, urllib.parse


def connect():
    return sqlite3.connect("blog.db", isolation_level=None)


def api(db, method, path, body, user):
    one = lambda sql, *values: (db.execute(sql, values).fetchall() or [None])[0]
    match method, path:
        case "POST", ["users"]:
            return (201, {}) if one("INSERT OR IGNORE INTO users VALUES (?, ?) RETURNING 1", body["email"], body["password"]) else (409, {})
        case "POST", ["login"] if one("SELECT 1 FROM users WHERE email = ? AND password = ?", body["email"], body["password"]):
            return 200, {"token": one("INSERT INTO tokens VALUES (?, ?) RETURNING token", secrets.token_hex(12), body["email"])[0]}
        case _ if not user:
            return 401, {}
        case "PUT", ["password"]:
            return 200, one("UPDATE users SET password = ? WHERE email = ?", body["password"], user)
        case "POST", ["reset"]:
            return 200, one("DELETE FROM posts")
        case "POST", ["posts"] if body["state"] in ["draft", "public"]:
            new = one("INSERT OR IGNORE INTO posts (title) VALUES (?) RETURNING id", body["title"])
            return (201, {"author": {"id": 1}, "id": new[0]}) if new else (409, {})
        case _, ["posts", key, *_] if not one("SELECT 1 FROM posts WHERE id = ?", key):
            return 404, {}
        case "GET", ["posts", key]:
            return 200, dict(zip(["id", "title", "likes"], one("SELECT * FROM posts WHERE id = ?", key)))
        case "PATCH", ["posts", key]:
            return 200, {"id": one("UPDATE posts SET title = ? WHERE id = ? RETURNING id", body["title"], key)[0]}
        case "DELETE", ["posts", key]:
            return 200, one("DELETE FROM posts WHERE id = ?", key)
        case "POST", ["posts", key, "likes"]:
            (likes,) = one("SELECT likes FROM posts WHERE id = ?", key)
            return 200, one(f"UPDATE posts SET likes = {likes if 'careless' in sys.argv else 'likes'} + 1 WHERE id = ?", key)
    return 400, {}


def site(db, method, path, form, session):
    token = f'<input name="csrf" value="{session[::-1]}">'
    match method, path:
        case "GET", ["tags"]:
            return 200, token + "".join(f'\n<li>{name} <a href="/site/tags/{key}">edit</a>' for key, name in db.execute("SELECT * FROM tags"))
        case "GET", ["riddle"]:
            return 200, " ".join(session[:6])
        case "POST", ["riddle"] if form.get("sum") != session[:6]:
            return 200, "wrong"
        case _ if form.get("csrf") != session[::-1]:
            return 403, ""
        case "POST", ["tags"]:
            db.execute("INSERT INTO tags (name) VALUES (?)", [form["name"]])
        case "POST", ["tags", key] if not db.execute("UPDATE tags SET name = ? WHERE id = ?", [form["name"], key]).rowcount:
            return 404, ""
    return 303, ""


class Handler(http.server.BaseHTTPRequestHandler):
    def serve(self):
        db, (_, part, *path) = connect(), self.path.split("/")
        body = self.rfile.read(int(self.headers.get("Content-Length", 0))).decode()
        session = self.headers.get("Cookie", "").partition("session=")[2].split(";")[0] or secrets.token_hex(8)
        if part == "site":
            status, text = site(db, self.command, path, dict(urllib.parse.parse_qsl(body)), session)
        else:
            token = self.headers.get("Authorization", "").removeprefix("Bearer ")
            (user,) = (db.execute("SELECT email FROM tokens WHERE token = ?", [token]).fetchall() or [[None]])[0]
            status, data = api(db, self.command, path, json.loads(body or "{}"), user)
            text = json.dumps(data)
        db.close()
        self.send_response(status)
        reply = text.encode()
        if "gzip" in self.headers.get("Accept-Encoding", ""):
            reply = gzip.compress(reply)
            self.send_header("Content-Encoding", "gzip")
        if part == "site":
            self.send_header("Set-Cookie", f"session={session}; Path=/")
            self.send_header("Location", "/site/tags")
        self.send_header("Content-Length", len(reply))
        self.end_headers()
        self.wfile.write(reply)

    do_GET = do_POST = do_PUT = do_PATCH = do_DELETE = serve


connect().executescript("""
    CREATE TABLE IF NOT EXISTS users (email PRIMARY KEY, password); CREATE TABLE IF NOT EXISTS tokens (token, email);
    CREATE TABLE IF NOT EXISTS posts (id INTEGER PRIMARY KEY AUTOINCREMENT, title UNIQUE, likes DEFAULT 0);
    CREATE TABLE IF NOT EXISTS tags (id INTEGER PRIMARY KEY, name)""")
http.server.ThreadingHTTPServer(("", 8000), Handler).serve_forever()
