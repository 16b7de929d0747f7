package s3_test

import (
	"bytes"
	"fmt"
	"io"
	"math/big"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/credentials"
	awss3 "github.com/aws/aws-sdk-go-v2/service/s3"
	"github.com/parquet-go/parquet-go"
	"github.com/twmb/avro/ocf"

	"github.com/moldau/moldau/connect/internal/connectors/s3"
	"github.com/moldau/moldau/connect/sdk"
	"github.com/moldau/moldau/connect/sdk/sdktest"
)

// rows returns values that use every kind of schema. A column is added or removed every hundred
// rows.
func rows(n int) (out []sdk.Data) {
	inner := &sdk.Schema{Type: sdk.Object, Name: "in", Fields: []sdk.Field{{Name: "z", Schema: sdk.Optional(sdk.Int64)}, {Name: "a", Schema: &sdk.Schema{Type: sdk.Array, Elem: sdk.Optional(sdk.String)}}}}
	for version := range (n + 99) / 100 {
		s := &sdk.Schema{Type: sdk.Object, Name: "row", Optional: true, Fields: []sdk.Field{
			{Name: "n", Schema: sdk.Required(sdk.Int32)}, {Name: "price", Schema: sdk.DecimalSchema(2).AsOptional()}, {Name: "day", Schema: sdk.DateSchema()},
			{Name: "at", Schema: sdk.TimestampSchema()}, {Name: "raw", Schema: sdk.Optional(sdk.Bytes)}, {Name: "tags", Schema: &sdk.Schema{Type: sdk.Map, Elem: sdk.Required(sdk.Float64), Optional: true}},
			{Name: "list", Schema: &sdk.Schema{Type: sdk.Array, Elem: inner}},
		}}
		if version%2 == 1 {
			s.Fields = append(s.Fields, sdk.Field{Name: "v", Schema: sdk.Optional(sdk.Boolean)})
		}
		for i := version * 100; i < min(n, version*100+100); i++ {
			row := sdk.NewStruct(s)
			row.Set("n", int32(i)).Set("day", time.Unix(-86400, 0).UTC()).Set("at", time.UnixMilli(int64(i)).UTC()).Set("list", []any{})
			if i%2 == 0 {
				row.Set("price", sdk.Decimal{Unscaled: big.NewInt(int64(-i)), Scale: 2}).Set("raw", []byte("ž")).Set("tags", map[string]any{"a": 0.5, "b": 1.0})
				row.Set("list", []any{
					&sdk.Struct{Schema: inner, Values: []any{int64(i), []any{"x", nil}}},
					&sdk.Struct{Schema: inner, Values: []any{nil, []any{}}},
				})
			}
			out = append(out, sdk.Data{Schema: s, Value: row})
		}
	}
	return out
}

// want returns the expected text of a row, for any file format.
func want(i int) string {
	if i%2 == 1 {
		return fmt.Sprintf("%d - -1 %d - map[] []", i, i)
	}
	return fmt.Sprintf("%d %d/100 -1 %d ž map[a:0.5 b:1] [%d[x -] -[]]", i, -i, i, i)
}

// TestFilesOfSchemas runs against its own server. After a hundred crashes, each row must appear
// once in files that other libraries can read, and each schema change must start a new file.
func TestFilesOfSchemas(t *testing.T) {
	server := sdktest.MinIO(t)
	url := fmt.Sprintf("http://127.0.0.1:%d", server.Port)
	client := awss3.New(awss3.Options{BaseEndpoint: &url, UsePathStyle: true, Region: "us-east-1", Credentials: credentials.NewStaticCredentialsProvider("test", "secret-word", "")})
	if _, err := client.CreateBucket(t.Context(), &awss3.CreateBucketInput{Bucket: aws.String("lake")}); err != nil {
		t.Fatal(err)
	}
	const count = 990 // so that the last object is full, too
	for _, format := range []struct {
		name, codec string
		read        func(t *testing.T, file []byte) []string
	}{{"Avro", "null", readAvro}, {"Avro", "snappy", readAvro}, {"Avro", "deflate", readAvro}, {"Parquet", "snappy", readParquet}, {"Parquet", "none", readParquet}} {
		t.Run(format.name+format.codec, func(t *testing.T) {
			topic := strings.ToLower(format.name + format.codec)
			sdktest.New(t, s3.Sink(), map[string]string{
				"s3.bucket.name": "lake", "store.url": url, "aws.access.key.id": "test", "aws.secret.access.key": "secret-word", "flush.size": "30",
				"format.class": "io.confluent.connect.s3.format." + strings.ToLower(format.name) + "." + format.name + "Format", strings.ToLower(format.name) + ".codec": format.codec,
			}).KillSink(sdktest.Records(topic, rows(count)...), 100, 5)
			found, err := client.ListObjectsV2(t.Context(), &awss3.ListObjectsV2Input{Bucket: aws.String("lake"), Prefix: aws.String("topics/" + topic + "/")})
			if err != nil {
				t.Fatal(err)
			}
			if len(found.Contents) != 39 { // 30, 30, 30 and 10 rows for each schema except the last
				t.Errorf("%d objects", len(found.Contents))
			}
			var all []string
			for _, o := range found.Contents { // in name order, which is offset order
				resp, err := client.GetObject(t.Context(), &awss3.GetObjectInput{Bucket: aws.String("lake"), Key: o.Key})
				if err != nil {
					t.Fatal(err)
				}
				file, err := io.ReadAll(resp.Body)
				if err != nil || resp.Body.Close() != nil {
					t.Fatal(err)
				}
				all = append(all, format.read(t, file)...)
			}
			if len(all) != count {
				t.Errorf("%d rows", len(all))
			}
			for i, row := range all {
				if row != want(i) {
					t.Fatalf("row %d is\n%s\nwant\n%s", i, row, want(i))
				}
			}
		})
	}
}

// orDash formats a value, or returns a dash for nil.
func orDash[T any](v *T) string {
	if v == nil {
		return "-"
	}
	return fmt.Sprint(*v)
}

func readAvro(t *testing.T, file []byte) (out []string) {
	r, err := ocf.NewReader(bytes.NewReader(file))
	if err != nil {
		t.Fatal(err)
	}
	for {
		var row struct {
			N     int32              `avro:"n"`
			Price *big.Rat           `avro:"price"`
			Day   int32              `avro:"day"`
			At    int64              `avro:"at"`
			Raw   *[]byte            `avro:"raw"`
			Tags  map[string]float64 `avro:"tags"`
			List  []struct {
				Z *int64    `avro:"z"`
				A []*string `avro:"a"`
			} `avro:"list"`
			V *bool `avro:"v"` // only in some rows
		}
		if err := r.Decode(&row); err == io.EOF {
			return out
		} else if err != nil {
			t.Fatal(err)
		}
		price, raw, list := "-", "-", []string{}
		if row.Price != nil {
			price = new(big.Rat).Mul(row.Price, big.NewRat(100, 1)).Num().String() + "/100"
		}
		if row.Raw != nil {
			raw = string(*row.Raw)
		}
		for _, e := range row.List {
			a := []string{}
			for _, s := range e.A {
				a = append(a, orDash(s))
			}
			list = append(list, orDash(e.Z)+fmt.Sprint(a))
		}
		out = append(out, fmt.Sprint(row.N, " ", price, " ", row.Day, " ", row.At, " ", raw, " ", row.Tags, " ", list))
	}
}

func readParquet(t *testing.T, file []byte) (out []string) {
	type inner struct {
		Z *int64    `parquet:"z,optional"`
		A []*string `parquet:"a,list"`
	}
	type row struct {
		N     int32              `parquet:"n"`
		Price *[16]byte          `parquet:"price,optional"`
		Day   int32              `parquet:"day"`
		At    int64              `parquet:"at"`
		Raw   []byte             `parquet:"raw,optional"`
		Tags  map[string]float64 `parquet:"tags,optional"`
		List  []inner            `parquet:"list,list"`
	}
	open, err := parquet.OpenFile(bytes.NewReader(file), int64(len(file)))
	if err != nil {
		t.Fatal(err)
	}
	var names []string
	for _, f := range open.Schema().Fields() {
		names = append(names, f.Name())
	}
	if !slices.Equal(names[:7], []string{"n", "price", "day", "at", "raw", "tags", "list"}) {
		t.Errorf("the columns are %v", names)
	}
	found, err := parquet.Read[row](bytes.NewReader(file), int64(len(file)))
	if err != nil {
		t.Fatal(err)
	}
	for _, r := range found {
		price, raw, list := "-", "-", []string{}
		if r.Price != nil {
			price = sdk.FromTwosComplement(r.Price[:]).String() + "/100"
		}
		if r.Raw != nil {
			raw = string(r.Raw)
		}
		for _, e := range r.List {
			a := []string{}
			for _, s := range e.A {
				a = append(a, orDash(s))
			}
			list = append(list, orDash(e.Z)+fmt.Sprint(a))
		}
		out = append(out, fmt.Sprint(r.N, " ", price, " ", r.Day, " ", r.At, " ", raw, " ", r.Tags, " ", list))
	}
	return out
}
