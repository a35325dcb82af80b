// The smallest client of PostgreSQL.
#include <libpq-fe.h>

int main(void) {
    PGconn *db = PQconnectdb("sslmode=disable gssencmode=disable");
    int status = PQresultStatus(PQexec(db, "SELECT 1"));
    PQfinish(db);
    return status != PGRES_TUPLES_OK;
}
