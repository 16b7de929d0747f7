package connect

import (
	"encoding/json"
	"fmt"
	"net/http"
	"net/url"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/aws/aws-sdk-go-v2/credentials"
	"github.com/aws/aws-sdk-go-v2/service/s3"

	"github.com/moldau/moldau/connect/sdk/sdktest"
	"github.com/moldau/moldau/internal/testkit/emulator"
	"github.com/moldau/moldau/internal/testkit/fakes"
	"github.com/moldau/moldau/internal/testkit/icebergjvm"
)

// objectSink completes the subject of a sink that writes objects. list is a URL that ends with the
// parameter for a prefix. In the URL object, {} stands for a name.
func (s *system) objectSink(list, object string) {
	pattern := regexp.MustCompile(`(?:"name":"|<Key>|<Name>)(topics/[^"<]+\.json)["<]`)
	names := func(listing string) (urls []string) {
		for _, match := range pattern.FindAllStringSubmatch(listing, -1) {
			urls = append(urls, strings.Replace(object, "{}", url.PathEscape(match[1]), 1))
		}
		return urls
	}
	listing := func(topic string) string { return s.call(http.MethodGet, list+"topics/"+topic+"/", "") }
	s.set("flush.size=%d", groupRows)
	s.sink(exactlyOnce, cached(listing, func(topic string) (rows []fakes.Row) {
		for _, name := range names(listing(topic)) {
			rows = append(rows, s.decode(s.call(http.MethodGet, name, ""))...)
		}
		return rows
	}))
	s.reloads(func() func() {
		older := names(listing(s.topics()[0]))
		return func() {
			for _, name := range names(listing(s.topics()[0])) {
				if !slices.Contains(older, name) {
					s.call(http.MethodDelete, name, "")
				}
			}
		}
	})
}

// cached calls read only if the version of the copy has changed. An empty version means no rows.
func cached(version func(topic string) string, read func(topic string) []fakes.Row) func(string) []fakes.Row {
	known := map[string][]fakes.Row{"": nil}
	return func(topic string) []fakes.Row {
		current := version(topic)
		rows, ok := known[current]
		if !ok {
			rows = read(topic)
			if version(topic) == current {
				known[current] = rows
			}
		}
		return rows
	}
}

func s3Sink(t *testing.T) opener {
	address := loopbackURL(sdktest.MinIO(t).Port)
	client := s3.New(s3.Options{BaseEndpoint: &address, UsePathStyle: true, Region: "us-east-1", Credentials: credentials.NewStaticCredentialsProvider("test", "secret-word", "")})
	return func(s *system) {
		bucket := s.trip.Name
		policy := fmt.Sprintf(`{"Version": "2012-10-17", "Statement": [{"Effect": "Allow", "Principal": "*",
			"Action": ["s3:ListBucket", "s3:GetObject", "s3:DeleteObject"], "Resource": ["arn:aws:s3:::%s", "arn:aws:s3:::%[1]s/*"]}]}`, bucket)
		_, err := client.CreateBucket(t.Context(), &s3.CreateBucketInput{Bucket: &bucket})
		s.check(err)
		_, err = client.PutBucketPolicy(t.Context(), &s3.PutBucketPolicyInput{Bucket: &bucket, Policy: &policy})
		s.check(err)
		s.set("store.url=%s s3.bucket.name=%s aws.access.key.id=test aws.secret.access.key=secret-word s3.request.timeout.ms=5000", s.forward(address), bucket)
		s.objectSink(address+"/"+bucket+"?prefix=", address+"/"+bucket+"/{}")
	}
}

func azureSink(t *testing.T) opener {
	address, sas := emulator.Azurite(t).Endpoint, emulator.SAS("rdl", "2099-01-01T00:00:00Z")
	container := address + "/" + emulator.Bucket
	return func(s *system) {
		s.set("azblob.endpoint=%s azblob.container.name=%s azblob.account.name=%s azblob.account.key=%s azblob.request.timeout.ms=5000",
			s.forward(address), emulator.Bucket, emulator.Account, emulator.Key)
		s.objectSink(container+"?restype=container&comp=list&"+sas+"&prefix=", container+"/{}?"+sas)
	}
}

func gcsSink(t *testing.T) opener {
	address := emulator.GCS(t, func(token string) bool { return token == "" }).Endpoint
	objects := address + "/storage/v1/b/" + emulator.Bucket + "/o"
	return func(s *system) {
		s.set("gcs.endpoint=%s gcs.bucket.name=%s gcs.credentials.default=false gcs.request.timeout.ms=5000", s.forward(address), emulator.Bucket)
		s.objectSink(objects+"?prefix=", objects+"/{}?alt=media")
	}
}

// upserting sets the properties for upserts in half of the seeds, and returns the resulting delivery.
func (s *system) upserting(properties string) delivery {
	if s.toss() {
		return exactlyOnce
	}
	s.set("%s", properties)
	return latestByKey
}

func icebergSink(t *testing.T) opener {
	catalog := sdktest.IcebergCatalog(t)
	address := loopbackURL(catalog.Port)
	engines := make(chan *icebergjvm.Engine, 1)
	engines <- icebergjvm.Start(t, address)
	return func(s *system) {
		namespace := address + "/v1/namespaces/" + s.trip.Name
		location := func(string) string {
			return regexp.MustCompile(`"metadata-location":"[^"]*"`).FindString(s.call(http.MethodGet, namespace+"/tables/t", ""))
		}
		s.set("iceberg.catalog.uri=%s iceberg.catalog.warehouse=file://%s iceberg.tables=%s.t", s.forward(address), catalog.Dir, s.trip.Name)
		s.set("iceberg.tables.auto-create-enabled=true iceberg.tables.evolve-schema-enabled=true iceberg.tables.auto-create-props.commit.manifest.min-count-to-merge=4")
		s.set("iceberg.request.timeout.ms=5000 iceberg.control.commit.interval-ms=%s", s.pick("0", "1000"))
		s.sink(s.upserting("iceberg.tables.upsert-mode-enabled=true iceberg.tables.default-id-columns=id"), cached(location, func(string) (rows []fakes.Row) {
			java := <-engines
			defer func() { engines <- java }()
			if len(java.Run(s.t, "snapshots "+s.trip.Name+".t")) == 0 {
				return nil
			}
			for _, line := range java.Run(s.t, "rows "+s.trip.Name+".t") {
				row := fakes.Row{}
				for i, cell := range strings.Split(strings.TrimSuffix(line, "|null"), "|") {
					row[s.columns[i]] = cell
				}
				rows = append(rows, row)
			}
			return rows
		}))
		s.reloads(func() func() {
			older := location("")
			return func() {
				s.call(http.MethodDelete, namespace+"/tables/t", "")
				s.call(http.MethodPost, namespace+"/register", `{"name": "t", `+older+"}")
			}
		})
	}
}

func openSearchSink(t *testing.T) opener {
	address := loopbackURL(sdktest.OpenSearch(t).Port)
	return func(s *system) {
		index := address + "/" + s.trip.Name
		s.call(http.MethodPut, index, `{"settings": {"number_of_replicas": 0}}`)
		s.call(http.MethodPut, address+"/_snapshot/"+s.trip.Name, `{"type": "fs", "settings": {"location": "`+s.trip.Name+`"}}`)
		s.set("connection.url=%s index.name.format=%s read.timeout.ms=5000 max.retries=1 key.converter=string key.ignore=true", s.forward(address), s.trip.Name)
		s.sink(s.upserting("key.ignore=false behavior.on.null.values=delete"), func(string) (rows []fakes.Row) {
			s.call(http.MethodPost, index+"/_refresh", "")
			var found struct {
				Hits struct {
					Hits []struct {
						Row fakes.Row `json:"_source"`
					}
				}
			}
			s.check(json.Unmarshal([]byte(s.call(http.MethodGet, index+"/_search?size=10000", "")), &found))
			for _, hit := range found.Hits.Hits {
				rows = append(rows, hit.Row)
			}
			return rows
		})
		block := func(active bool) {
			s.call(http.MethodPut, index+"/_settings", fmt.Sprintf(`{"index.blocks.write": %t}`, active))
		}
		s.outage("block", block, "blocked")
		s.reloads(func() func() {
			snapshot := fmt.Sprint(address, "/_snapshot/", s.trip.Name, "/s", s.serial)
			s.call(http.MethodPut, snapshot+"?wait_for_completion=true", `{"indices": "`+s.trip.Name+`"}`)
			return func() {
				if s.toss() {
					s.call(http.MethodDelete, index, "")
				} else {
					s.call(http.MethodPost, index+"/_close", "")
				}
				s.call(http.MethodPost, snapshot+"/_restore?wait_for_completion=true", "")
			}
		})
	}
}
