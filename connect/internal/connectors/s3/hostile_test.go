package s3_test

import (
	"fmt"
	"math/big"
	"net/http"
	"strings"
	"testing"

	"github.com/parquet-go/parquet-go"

	"github.com/moldau/moldau/connect/internal/connectors/s3"
	"github.com/moldau/moldau/connect/sdk"
	"github.com/moldau/moldau/connect/sdk/sdktest"
)

func lakeConfig(url string, more ...string) map[string]string {
	config := map[string]string{"s3.bucket.name": "lake", "store.url": url, "aws.access.key.id": "a", "aws.secret.access.key": "b", "flush.size": "3"}
	for i := 0; i < len(more); i += 2 {
		config[more[i]] = more[i+1]
	}
	return config
}

// documented returns a fault for an error code from the S3 API reference.
func documented(status int, code string) sdktest.HTTPFault {
	return sdktest.Respond(code, status, "<Error><Code>"+code+"</Code></Error>")
}

// numbered returns records whose field "text" has at least the given size.
func numbered(n, size int) []sdk.Record {
	var values []sdk.Data
	for i := range n {
		values = append(values, sdk.Data{Value: map[string]any{"id": int64(i), "text": strings.Repeat("x", size)}})
	}
	return sdktest.Records("t", values...)
}

func lakeTrial(t *testing.T, fault sdktest.HTTPFault, records []sdk.Record, more ...string) (sdktest.Trial, *sdktest.S3) {
	t.Setenv("AWS_CA_BUNDLE", "") // each task would parse the file
	bucket := sdktest.Bucket(t, "lake")
	server := sdktest.Hostile(t, bucket, fault)
	config := lakeConfig(server.URL, more...)
	return sdktest.Trial{
		Connector: s3.Sink(), Config: config, Records: records,
		Stored: func(r sdk.Record) bool {
			for _, text := range bucket.Objects() {
				if strings.Contains(text, fmt.Sprintf(`{"id":%d,`, r.Offset)) {
					return true
				}
			}
			return false
		},
		Inject: func() {
			if server.Inject(); fault.Name == "timeout" {
				config["s3.request.timeout.ms"] = "100"
			}
		},
		Heal: func() { server.Heal(); delete(config, "s3.request.timeout.ms") },
	}, bucket
}

func TestHostileBucket(t *testing.T) {
	for _, fault := range append(sdktest.HTTPFaults(),
		documented(301, "PermanentRedirect"), documented(400, "ExpiredToken"), documented(400, "RequestTimeout"), documented(400, "BadDigest"), documented(400, "EntityTooLarge"),
		documented(400, "KMS.DisabledException"), documented(403, "AccessDenied"), documented(403, "RequestTimeTooSkewed"), documented(404, "NoSuchBucket"),
		documented(409, "OperationAborted"), documented(500, "InternalError"), documented(503, "SlowDown"),
	) {
		t.Run(fault.Name, func(t *testing.T) {
			trial, bucket := lakeTrial(t, fault, numbered(9, 1))
			if trial.Run(t); len(bucket.Objects()) != 3 || len(bucket.Changed()) > 0 {
				t.Errorf("%d objects, changed: %v", len(bucket.Objects()), bucket.Changed())
			}
		})
	}
}

// Each step of a multipart upload can fail. No upload remains afterward.
func TestHostileMultipartUpload(t *testing.T) {
	only := func(method string, fault sdktest.HTTPFault) sdktest.HTTPFault {
		return sdktest.HTTPFault{Name: method + " " + fault.Name, Serve: func(w http.ResponseWriter, r *http.Request, healthy http.Handler) {
			if r.Method == method && r.URL.Query().Has("uploadId") {
				fault.Serve(w, r, healthy)
			} else {
				healthy.ServeHTTP(w, r)
			}
		}}
	}
	for _, fault := range []sdktest.HTTPFault{
		only("PUT", documented(503, "SlowDown")), only("PUT", documented(404, "NoSuchUpload")),
		only("POST", documented(200, "InternalError")), only("POST", documented(400, "InvalidPart")), only("POST", sdktest.Respond("empty body", 200, "")),
	} {
		t.Run(fault.Name, func(t *testing.T) {
			trial, bucket := lakeTrial(t, fault, numbered(1, 5<<20), "flush.size", "1", "s3.part.size", "5242880")
			if trial.Run(t); bucket.Uploads() != 0 {
				t.Errorf("%d uploads were not aborted", bucket.Uploads())
			}
		})
	}
}

// A new task aborts the upload of a killed task, and aborts its own upload when it loses the partition.
func TestUploadOfKilledTask(t *testing.T) {
	bucket := sdktest.Bucket(t, "lake")
	config, _ := sdk.NewConfig(s3.Sink().Config, lakeConfig(bucket.URL, "s3.part.size", "5242880"))
	records := numbered(1, 5<<20)
	var task sdk.SinkTask
	for range 2 {
		var err error
		if task, err = s3.Sink().OpenSink(t.Context(), &sdk.Task{Config: config, Now: records[0].Time.UTC}); err == nil {
			err = task.Put(t.Context(), records)
		}
		if err != nil || bucket.Uploads() != 1 {
			t.Fatalf("%d uploads, %v", bucket.Uploads(), err)
		}
	}
	if task.(sdk.PartitionCloser).ClosePartitions([]sdk.TopicPartition{records[0].From}); bucket.Uploads() != 0 {
		t.Error("the upload of a revoked partition was not aborted")
	}
}

// A field value that makes the object name too long fails only its own record.
func TestObjectNameTooLong(t *testing.T) {
	records := numbered(7, 1)
	records[4].Value.Value.(map[string]any)["text"] = strings.Repeat("x", 1024)
	trial, _ := lakeTrial(t, documented(503, "SlowDown"), records, "flush.size", "1", "partitioner.class", "Field", "partition.field.name", "text")
	trial.Unwritable = []int64{4}
	trial.Run(t)
}

// Parquet files keep a null in a column that has a default, and a decimal with a negative scale.
func TestParquetKeepsValues(t *testing.T) {
	rounded := sdk.DecimalSchema(-2)
	rounded.Parameters["connect.decimal.precision"] = "2"
	s := &sdk.Schema{Type: sdk.Object, Fields: []sdk.Field{{Name: "n", Schema: &sdk.Schema{Type: sdk.Int32, Optional: true, Default: int32(7)}}, {Name: "d", Schema: rounded}}}
	row := sdk.NewStruct(s).Set("d", sdk.Decimal{Unscaled: big.NewInt(99), Scale: -2})
	bucket := sdktest.Bucket(t, "lake")
	b := sdktest.New(t, s3.Sink(), lakeConfig(bucket.URL, "flush.size", "1", "format.class", "Parquet"))
	if err := b.TryPut(sdktest.Records("t", sdk.Data{Schema: s, Value: row})); err != nil || len(bucket.Objects()) != 1 {
		t.Fatal(err, b.Rejected)
	}
	for _, text := range bucket.Objects() {
		rows := make([]parquet.Row, 1)
		if n, _ := parquet.NewGenericReader[any](strings.NewReader(text)).ReadRows(rows); n != 1 || !rows[0][0].IsNull() || sdk.FromTwosComplement(rows[0][1].ByteArray()).Int64() != 9900 {
			t.Errorf("got %v", rows)
		}
	}
}
