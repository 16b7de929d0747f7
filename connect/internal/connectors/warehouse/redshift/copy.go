package redshift

import (
	"bytes"
	"compress/gzip"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"strconv"
	"strings"
	"time"

	"github.com/aws/aws-sdk-go-v2/service/s3"
	"github.com/aws/aws-sdk-go-v2/service/s3/types"
	smithyhttp "github.com/aws/smithy-go/transport/http"

	"github.com/moldau/moldau/connect/sdk"
	"github.com/moldau/moldau/internal/httpclient/s3client"
	"github.com/moldau/moldau/internal/security/identity"
)

// bucket is the S3 bucket that holds the files for COPY.
type bucket struct {
	client     *s3.Client
	name       string
	timeout    time.Duration
	encryption types.ServerSideEncryption
	kmsKey     *string
}

func newBucket(ctx context.Context, c *sdk.Config) (*bucket, error) {
	cfg, err := loadAWS(ctx, c, c.Text("s3.region"))
	if err != nil {
		return nil, err
	}
	endpoint := c.Text("store.url")
	client := s3client.New(cfg, s3client.Options{Endpoint: endpoint, PathStyle: endpoint != ""})
	b := &bucket{client: client, name: c.Text(bucketKey), timeout: c.Millis(timeoutKey)}
	switch key := c.Text("s3.sse.kms.key.id"); {
	case key != "":
		b.encryption, b.kmsKey = types.ServerSideEncryptionAwsKms, &key
	case c.Lower("s3.ssea.name") == "aes256":
		b.encryption = types.ServerSideEncryptionAes256
	default:
		b.encryption = types.ServerSideEncryption(c.Lower("s3.ssea.name"))
	}
	return b, nil
}

func (b *bucket) check(ctx context.Context) error {
	_, err := b.client.HeadBucket(ctx, &s3.HeadBucketInput{Bucket: &b.name})
	return err
}

func (b *bucket) put(ctx context.Context, key string, body []byte) error {
	limited, cancel := context.WithTimeout(ctx, b.timeout)
	defer cancel()
	_, err := b.client.PutObject(limited, &s3.PutObjectInput{Bucket: &b.name, Key: &key, Body: bytes.NewReader(body), ServerSideEncryption: b.encryption, SSEKMSKeyId: b.kmsKey})
	if err == nil {
		return nil
	}
	err = fmt.Errorf("cannot write to bucket %s: %w", b.name, err)
	if e, ok := errors.AsType[*smithyhttp.ResponseError](err); identity.Permanent(err) || ok && (e.HTTPStatusCode() == 403 || e.HTTPStatusCode() == 404) {
		return err
	}
	return sdk.Retriable(err)
}

// remove deletes a file, even if the task is stopping.
func (b *bucket) remove(ctx context.Context, key string) error {
	limited, cancel := context.WithTimeout(context.WithoutCancel(ctx), closeTimeout)
	defer cancel()
	_, err := b.client.DeleteObject(limited, &s3.DeleteObjectInput{Bucket: &b.name, Key: &key})
	return err
}

// copy loads rows through a CSV file. CSV keeps the digits of decimals, and can hold VARBYTE values.
// COPY loads every object whose name starts with the given name, so the name is random. The marker for
// null is random too, so that no string is mistaken for it.
func (s *sink) copy(ctx context.Context, table string, columns []int, rows []*row) error {
	key, null := s.Config.Text("s3.prefix")+rand.Text()+".csv.gz", rand.Text()
	defer func() {
		if err := s.bucket.remove(ctx, key); err != nil {
			s.Logger.Warn("cannot delete a file of COPY", "bucket", s.bucket.name, "key", key, "error", err)
		}
	}()
	if err := s.bucket.put(ctx, key, encodeCSV(columns, rows, null)); err != nil {
		return err
	}
	role := s.Config.Text(roleKey)
	if role != "default" {
		role = s.db.literal(role)
	}
	err := s.db.exec(ctx, fmt.Sprintf("COPY %s FROM %s IAM_ROLE %s REGION %s FORMAT AS CSV GZIP NULL AS '%s' COMPUPDATE OFF STATUPDATE OFF",
		table, s.db.literal("s3://"+s.bucket.name+"/"+key), role, s.db.literal(s.Config.Text("s3.region")), null))
	if err != nil {
		return err
	}
	count, err := s.db.query(ctx, "SELECT pg_last_copy_count()")
	if err == nil && (len(count) != 1 || count[0][0] != strconv.Itoa(len(rows))) {
		return sdk.Retriable(fmt.Errorf("COPY loaded %v rows instead of %d", count, len(rows)))
	}
	return err
}

func encodeCSV(columns []int, rows []*row, null string) []byte {
	var file bytes.Buffer
	var line []byte
	compressor, _ := gzip.NewWriterLevel(&file, gzip.BestSpeed) // the level is valid
	for _, r := range rows {
		line = line[:0]
		for _, i := range columns {
			if text, ok := r.Values[i].(string); ok {
				line = append(append(append(line, '"'), strings.ReplaceAll(text, `"`, `""`)...), '"', ',')
			} else {
				line = append(append(line, null...), ',')
			}
		}
		line[len(line)-1] = '\n'
		_, _ = compressor.Write(line) // writes to memory
	}
	_ = compressor.Close() // writes to memory
	return file.Bytes()
}
