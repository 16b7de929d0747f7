// Package s3peer starts real S3 servers with an empty bucket, for tests of tiered storage and
// backups. Its tests also cover the emulators of Azure Blob Storage and Google Cloud Storage.
package s3peer

import (
	"fmt"
	"os"
	"strings"
	"testing"

	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/credentials"
	"github.com/aws/aws-sdk-go-v2/service/s3"

	"github.com/moldau/moldau/connect/sdk/sdktest"
)

// Bucket is a bucket on a server that the test has started.
type Bucket struct {
	*sdktest.Server
	// Client may do everything on the server.
	Client *s3.Client
}

// Name is the name of the bucket.
const Name = "logs"

// Servers lists the functions that start a server, by the server's name.
var Servers = map[string]func(*testing.T) Bucket{"MinIO": MinIO, "SeaweedFS": SeaweedFS}

// MinIO starts MinIO and creates the bucket.
func MinIO(t *testing.T) Bucket { return create(t, sdktest.MinIO(t)) }

// SeaweedFS starts SeaweedFS, creates the bucket, and waits until it accepts writes without a delay.
// A new server adds no volumes for 15 seconds. It accepts the first write, and holds the second until then.
func SeaweedFS(t *testing.T) Bucket {
	t.Helper()
	b, key := create(t, sdktest.SeaweedFS(t)), aws.String("warm-up")
	for range 2 {
		_, err := b.Client.PutObject(t.Context(), &s3.PutObjectInput{Bucket: aws.String(Name), Key: key, Body: strings.NewReader("x")})
		if err != nil {
			t.Fatal(err)
		}
	}
	_, err := b.Client.DeleteObject(t.Context(), &s3.DeleteObjectInput{Bucket: aws.String(Name), Key: key})
	if err != nil {
		t.Fatal(err)
	}
	return b
}

func create(t *testing.T, server *sdktest.Server) Bucket {
	t.Helper()
	b := Bucket{Server: server}
	b.Client = s3.New(s3.Options{
		Region: "us-east-1", BaseEndpoint: aws.String(b.Endpoint()), UsePathStyle: true,
		Credentials: credentials.NewStaticCredentialsProvider("test", "secret-word", ""),
	})
	if _, err := b.Client.CreateBucket(t.Context(), &s3.CreateBucketInput{Bucket: aws.String(Name)}); err != nil {
		t.Fatal(err)
	}
	return b
}

// Endpoint returns the URL of the server.
func (b Bucket) Endpoint() string { return fmt.Sprint("http://127.0.0.1:", b.Port) }

// URL returns the value of moldau.store.url for a prefix in the bucket.
func (b Bucket) URL(prefix string) string {
	return fmt.Sprintf("s3://%s/%s?endpoint=%s", Name, prefix, b.Endpoint())
}

// Env returns the environment variables that give a process the servers' credentials, and that keep
// the AWS SDK from looking for others.
func Env() []string {
	return []string{
		"AWS_ACCESS_KEY_ID=test", "AWS_SECRET_ACCESS_KEY=secret-word", "AWS_SESSION_TOKEN=", "AWS_REGION=us-east-1",
		"AWS_EC2_METADATA_DISABLED=true", "AWS_CONFIG_FILE=" + os.DevNull, "AWS_SHARED_CREDENTIALS_FILE=" + os.DevNull,
	}
}

// Setenv sets the variables of Env for the rest of the test.
func Setenv(t *testing.T) {
	for _, pair := range Env() {
		name, value, _ := strings.Cut(pair, "=")
		t.Setenv(name, value)
	}
}
