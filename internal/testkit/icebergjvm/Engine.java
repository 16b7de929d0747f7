import java.util.*;
import org.apache.iceberg.*;
import org.apache.iceberg.catalog.TableIdentifier;
import org.apache.iceberg.data.GenericRecord;
import org.apache.iceberg.data.IcebergGenerics;
import org.apache.iceberg.data.InternalRecordWrapper;
import org.apache.iceberg.data.Record;
import org.apache.iceberg.data.parquet.GenericParquetWriter;
import org.apache.iceberg.inmemory.InMemoryInputFile;
import org.apache.iceberg.io.DataWriter;
import org.apache.iceberg.io.FileIO;
import org.apache.iceberg.io.InputFile;
import org.apache.iceberg.io.OutputFile;
import org.apache.iceberg.parquet.Parquet;

/** Runs one command for each input line, and prints a JSON array of lines or an exception. */
public class Engine {
  static RewriteFiles pending;

  public static void main(String[] args) throws Exception {
    var catalog = new org.apache.iceberg.rest.RESTCatalog();
    catalog.setConf(new org.apache.hadoop.conf.Configuration());
    catalog.initialize("test", Map.of("uri", args[0], "io-impl", "org.apache.iceberg.hadoop.HadoopFileIO"));
    var json = new com.fasterxml.jackson.databind.ObjectMapper();
    for (var in = new Scanner(System.in); in.hasNextLine(); ) {
      String[] words = in.nextLine().split(" ");
      Object result;
      try {
        result = run(words[0], catalog.loadTable(TableIdentifier.parse(words[1])), words.length > 2 ? words[2] : "main");
      } catch (Exception e) {
        result = e + ", caused by " + e.getCause();
      }
      System.out.println(json.writeValueAsString(result));
    }
  }

  /** A command has the form VERB TABLE [ARGUMENT]. */
  static Collection<String> run(String verb, Table table, String argument) throws Exception {
    switch (verb) {
      case "rows": return rows(table, argument);
      case "download": return rows(downloading(table, argument), "main");
      case "files": return files(table);
      case "snapshots": return table.history().stream().map(Object::toString).toList();
      case "tag": table.manageSnapshots().createTag(argument, table.currentSnapshot().snapshotId()).commit(); break;
      case "branch": table.manageSnapshots().createBranch(argument).commit(); break;
      case "partition": table.updateSpec().addField(argument).commit(); break;
      case "compact": pending = compact(table, !argument.equals("new-sequence")); break;
      case "delete": delete(table, Long.parseLong(argument)); break;
      case "manifests": table.rewriteManifests().clusterBy(file -> 0).commit(); break;
      case "commit": pending.commit(); break;
      case "rollback": table.manageSnapshots().rollbackTo(table.history().get(0).snapshotId()).commit(); break;
      default: throw new IllegalArgumentException(verb);
    }
    return List.of();
  }

  /** Returns the rows of a branch or a tag, with | between the values. */
  static List<String> rows(Table table, String ref) throws Exception {
    var lines = new ArrayList<String>();
    try (var rows = IcebergGenerics.read(table).useSnapshot(table.snapshot(ref).snapshotId()).build()) {
      for (Record row : rows) {
        var line = new StringJoiner("|");
        table.schema().columns().forEach(column -> line.add(String.valueOf(row.getField(column.name()))));
        lines.add(line.toString());
      }
    }
    return lines;
  }

  /** Returns a table whose files are read from a URL that is followed by their location. */
  static Table downloading(Table table, String url) {
    var io = new FileIO() {
      @Override public InputFile newInputFile(String location) {
        try (var in = java.net.URI.create(url + location).toURL().openStream()) {
          return new InMemoryInputFile(location, in.readAllBytes());
        } catch (java.io.IOException e) {
          throw new java.io.UncheckedIOException(e);
        }
      }
      @Override public OutputFile newOutputFile(String location) { throw new UnsupportedOperationException(); }
      @Override public void deleteFile(String location) { throw new UnsupportedOperationException(); }
    };
    return new BaseTable(new StaticTableOperations(((BaseTable) table).operations().current(), io), table.name());
  }

  /** Returns the files that the table's snapshots need. */
  static Set<String> files(Table table) throws Exception {
    var paths = new HashSet<String>();
    for (var snapshot : table.snapshots()) {
      paths.add(snapshot.manifestListLocation());
      for (var manifest : snapshot.allManifests(table.io())) {
        if (!paths.add(manifest.path())) continue;
        try (ManifestReader<?> reader = manifest.content() == ManifestContent.DATA
            ? ManifestFiles.read(manifest, table.io(), table.specs())
            : ManifestFiles.readDeleteManifest(manifest, table.io(), table.specs())) {
          for (ContentFile<?> file : reader) paths.add(file.location());
        }
      }
    }
    return paths;
  }

  /** Commits an equality delete for a value of the column id in an unpartitioned table. */
  static void delete(Table table, long id) throws Exception {
    var key = table.schema().select("id");
    var file = table.io().newOutputFile(table.location() + "/data/" + UUID.randomUUID() + ".parquet");
    var writer = Parquet.writeDeletes(file).forTable(table).rowSchema(key).createWriterFunc(GenericParquetWriter::create)
        .equalityFieldIds(key.findField("id").fieldId()).<Record>buildEqualityWriter();
    try (writer) {
      writer.write(GenericRecord.create(key).copy("id", id));
    }
    table.newRowDelta().addDeletes(writer.toDeleteFile()).commit();
  }

  /** Writes one file for each partition, and returns the uncommitted replacement of all data files. */
  static RewriteFiles compact(Table table, boolean useStartingSequence) throws Exception {
    var start = table.currentSnapshot();
    var rewrite = table.newRewrite().validateFromSnapshot(start.snapshotId());
    if (useStartingSequence) rewrite.dataSequenceNumber(start.sequenceNumber());
    try (var tasks = table.newScan().planFiles()) {
      for (var task : tasks) rewrite.deleteFile(task.file());
    }
    var writers = new HashMap<PartitionKey, DataWriter<Record>>();
    try (var rows = IcebergGenerics.read(table).build()) {
      for (Record row : rows) {
        var key = new PartitionKey(table.spec(), table.schema());
        key.partition(new InternalRecordWrapper(table.schema().asStruct()).wrap(row));
        if (!writers.containsKey(key)) {
          var file = table.io().newOutputFile(table.location() + "/data/" + UUID.randomUUID() + ".parquet");
          writers.put(key, Parquet.writeData(file).forTable(table).withPartition(key).createWriterFunc(GenericParquetWriter::create).build());
        }
        writers.get(key).write(row);
      }
    }
    for (var writer : writers.values()) {
      writer.close();
      rewrite.addFile(writer.toDataFile());
    }
    return rewrite;
  }
}
