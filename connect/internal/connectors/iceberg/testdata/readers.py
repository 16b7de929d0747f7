"""Reads Iceberg tables with pyiceberg and DuckDB. Evaluates one expression for each input line."""
import datetime, decimal, glob, importlib, json, os, struct, sys, time, urllib.parse, urllib.request, uuid

import duckdb
import pyarrow
import pyarrow.compute
from pyiceberg.catalog import load_catalog
from pyiceberg.io.pyarrow import PyArrowFileIO
from pyiceberg.transforms import BucketTransform

uri, s3 = sys.argv[1:]
catalog = load_catalog("test", **{"type": "rest", "uri": uri, "s3.endpoint": s3, "s3.region": "us-east-1", "s3.access-key-id": "test", "s3.secret-access-key": "secret-word"})
db = duckdb.connect(config={"autoinstall_known_extensions": False, "threads": 1})
for name in "httpfs", "avro", "iceberg":
    directory = importlib.import_module("duckdb_extension_" + name).__path__[0]
    db.execute("LOAD '%s'" % glob.glob(directory + "/**/*.duckdb_extension", recursive=True)[0])
db.execute("CREATE SECRET (TYPE s3, KEY_ID 'test', SECRET 'secret-word', REGION 'us-east-1', ENDPOINT '%s', URL_STYLE 'path', USE_SSL false)" % s3.removeprefix("http://"))
db.execute("ATTACH '' AS lake (TYPE iceberg, ENDPOINT '%s', AUTHORIZATION_TYPE 'none', ACCESS_DELEGATION_MODE 'none')" % uri)
table = catalog.load_table


def plain(v):
    """Returns a value with exact text for each primitive, and without null fields."""
    if isinstance(v, dict):
        return {k: plain(x) for k, x in v.items() if x is not None}
    if isinstance(v, (list, tuple)):
        return [plain(x) for x in v]
    if isinstance(v, float):
        return "NaN" if v != v else struct.pack(">d", v).hex()
    if isinstance(v, (bytes, uuid.UUID)):
        return getattr(v, "bytes", v).hex()
    if isinstance(v, decimal.Decimal):
        return format(v, "f")
    if isinstance(v, datetime.datetime):
        return v.replace(tzinfo=None).isoformat(timespec="microseconds") + ("Z" if v.tzinfo else "")
    if isinstance(v, datetime.time):
        return v.isoformat(timespec="microseconds")
    return v if v is None else str(v).lower() if isinstance(v, bool) else str(v)


def rows(arrow):
    return plain(sorted(arrow.to_pylist(), key=lambda row: row["id"]))


def pyiceberg(name, where="true"):
    return rows(table(name).scan(row_filter=where).to_arrow())


class Downloads(PyArrowFileIO):
    """Reads the files of an emulator from a URL in which {} stands for the object's name."""

    def __init__(self, url):
        super().__init__()
        self.url = url

    def new_input(self, location):
        name = urllib.parse.quote(location.split("/", 3)[3], safe="")
        path, _ = urllib.request.urlretrieve(self.url.format(name), os.path.expanduser("~/%s" % uuid.uuid4()))
        return super().new_input(path)

    def rows(self, name):
        t = table(name)
        t.io = self
        return rows(t.scan().to_arrow())


def difference(got, want):
    """Returns the first difference, or None. It tolerates that pyiceberg reads a null list of structs as an empty list."""
    if isinstance(got, dict) and isinstance(want, dict):
        pairs = [(got.get(k), want.get(k)) for k in got.keys() | want.keys()]
    elif isinstance(got, list) and isinstance(want, list) and len(got) == len(want):
        pairs = zip(got, want)
    else:
        return None if got == want or got == [] and want is None else "%.200r is not %.200r" % (got, want)
    return next(filter(None, (difference(*pair) for pair in pairs)), None)


def failure(action):
    """Returns the text of the exception that an action raises."""
    try:
        action()
    except Exception as e:
        return str(e)
    return ""


def duck(name, where="true"):
    db.execute("SET TimeZone='UTC'")
    return rows(db.sql("SELECT * FROM lake.%s WHERE %s" % (name, where)).to_arrow_table())


def misplaced(name):
    """Counts the rows whose file has other partition values than pyiceberg computes."""
    import pyarrow.parquet
    from pyiceberg.partitioning import _to_partition_representation as internal
    t, wrong = table(name), 0
    for task in t.scan().plan_files():
        for row in pyarrow.parquet.read_table(task.file.file_path.removeprefix("file://")).to_pylist():
            for i, f in enumerate(t.specs()[task.file.spec_id].fields):
                source = t.schema().find_field(f.source_id)
                wrong += f.transform.transform(source.field_type)(internal(source.field_type, row[source.name])) != task.file.partition[i]
    return wrong


def set_property(name: str, key: str, value: str) -> None:
    table(name).transaction().set_properties({key: value}).commit_transaction()


def copy(source: str, name: str) -> None:
    """Writes the rows of a table to a new table."""
    content = table(source).scan().to_arrow()
    catalog.create_table(name, content.schema).append(content)


def seconds(query: str) -> float:
    """Returns the lowest CPU time that DuckDB needs for a query."""
    times = []
    for _ in range(5):
        began = time.process_time()
        db.execute(query).fetchall()
        times.append(time.process_time() - began)
    return min(times)


def maintain(name):
    """Appends and deletes a row, changes the partitioning and the schema, and expires all old snapshots."""
    t = table(name)
    t.append(pyarrow.table({"id": [1000]}))
    t.delete("id = 1")
    t.update_spec().add_field("id", BucketTransform(2)).commit()
    t.update_schema().add_column("added", t.schema().find_type("id")).commit()
    t.maintenance.expire_snapshots().by_ids([s.snapshot_id for s in t.snapshots() if s != t.current_snapshot()]).commit()
    return len(table(name).snapshots())


for line in sys.stdin:
    try:
        result = eval(line)
    except Exception as e:
        result = "error: %r" % e
    print(json.dumps(result, default=str), flush=True)
