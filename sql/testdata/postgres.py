"""Lists and reads tables with psycopg 3 and 2, SQLAlchemy and pandas. The argument is the URL of the server."""
import datetime
import decimal
import sys

import pandas
import psycopg
import psycopg2
import sqlalchemy

SEEN = datetime.datetime(2024, 2, 29, 10, 30, 5, 250000)
ROW = (7, True, 1.5, decimal.Decimal("12.30"), SEEN.date(), datetime.time(10, 30, 5), SEEN, ["a b", None], {"x": 1})


def check(cursor, query, args, want):
    cursor.execute(query, args)
    got = cursor.fetchall()
    assert got == want, (query, got)


three, two = psycopg.connect(sys.argv[1]), psycopg2.connect(sys.argv[1])
for c in three.cursor(), three.cursor(binary=True), two.cursor():
    check(c, "SELECT table_name FROM information_schema.tables WHERE table_schema = %s ORDER BY table_name", ["public"], [("clicks",), ("kinds",), ("totals",)])
    for _ in range(7):  # psycopg prepares a statement that is repeated
        check(c, "SELECT * FROM totals WHERE page = %s", ["it's"], [("it's", 5)])
    assert [d.name for d in c.description] == ["page", "total"]
    check(c, "SELECT id, ok, f, d, day, clock, seen, tags, place FROM kinds WHERE id = %s AND seen = %s AND day = %s AND d = %s AND f = %s AND b = %s",
          [7, SEEN, SEEN.date(), ROW[3], 1.5, b"hi"], [ROW])
    c.connection.rollback()
three.close()
two.close()

for driver in "psycopg", "psycopg2":
    engine = sqlalchemy.create_engine(sys.argv[1].replace("postgres:", f"postgresql+{driver}:"))
    inspector = sqlalchemy.inspect(engine)
    assert sorted(inspector.get_table_names()) == ["clicks", "kinds", "totals"]
    assert inspector.get_schema_names() == ["information_schema", "public"] and inspector.get_view_names() == []
    assert inspector.get_pk_constraint("totals")["constrained_columns"] == ["page"]
    metadata = sqlalchemy.MetaData()
    metadata.reflect(engine)
    assert [str(c.type) for c in metadata.tables["kinds"].columns][:4] == ["BIGINT", "BOOLEAN", "DOUBLE PRECISION", "NUMERIC(6, 2)"]
    assert pandas.read_sql_table("kinds", engine)["seen"][0] == SEEN
    clicks = metadata.tables["clicks"].c
    query = sqlalchemy.select(clicks.page, sqlalchemy.func.sum(clicks.n)).where(clicks.page.in_(["a", "z"])).group_by(clicks.page).limit(5)
    assert pandas.read_sql(query, engine).values.tolist() == [["a", 3]]
    engine.dispose()
