"""Inserts rows into a table on the server that accepts writes, and reads the table."""

from pg8000.native import Connection, InterfaceError


def connect(primary, standby=None):
    for host in filter(None, (primary, standby)):
        try:
            db = Connection("postgres", host=host, timeout=0.2, ssl_context=False)
        except InterfaceError:
            continue
        if db.run("select pg_is_in_recovery()") == [[False]]:
            return db
        db.close()
    raise ConnectionError("no server accepts writes")


def add(db, element):
    db.run("insert into elements values (:element)", element=element)


def read(db):
    return [element for (element,) in db.run("select element from elements")]
