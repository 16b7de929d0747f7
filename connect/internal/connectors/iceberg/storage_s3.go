package iceberg

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"os"
	"strings"

	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/credentials"
	"github.com/aws/aws-sdk-go-v2/service/s3"

	"github.com/moldau/moldau/connect/sdk"
	"github.com/moldau/moldau/internal/httpclient/awsconfig"
	"github.com/moldau/moldau/internal/httpclient/s3client"
	"github.com/moldau/moldau/internal/security/identity"
)

// client returns a client for the store that the catalog names. The AWS default configuration
// supplies no endpoint, so that it cannot divert a table's files.
func (s *storage) client(ctx context.Context, settings map[string]string) (*s3.Client, error) {
	o := aws.Config{Region: cmp.Or(settings["client.region"], settings["s3.region"], s.catalog.region, os.Getenv("AWS_REGION")), HTTPClient: s.http}
	switch id := settings["s3.access-key-id"]; {
	case id != "":
		o.Credentials = credentials.NewStaticCredentialsProvider(id, settings["s3.secret-access-key"], settings["s3.session-token"])
	case strings.EqualFold(settings["s3.remote-signing-enabled"], "true"):
		return nil, errors.New("remote signing is not supported: set iceberg.catalog.header.X-Iceberg-Access-Delegation=vended-credentials, or iceberg.catalog.s3.access-key-id")
	default:
		ambient, err := s.awsDefaults(ctx)
		if err != nil {
			return nil, err
		}
		o.Credentials, o.Region = ambient.Credentials, cmp.Or(o.Region, ambient.Region)
	}
	o.Region = cmp.Or(o.Region, "us-east-1")
	store := s3client.Options{Endpoint: settings["s3.endpoint"], PathStyle: strings.EqualFold(settings["s3.path-style-access"], "true")}
	if store.Endpoint == "" {
		ambient, err := s.awsDefaults(ctx)
		if err != nil {
			return nil, err
		}
		store.Variant = s3client.Variant(*ambient)
	}
	return s3client.New(o, store), nil
}

func (s *storage) awsDefaults(ctx context.Context) (*aws.Config, error) {
	if s.ambient.Load() == nil {
		ambient, err := awsconfig.Load(ctx, awsconfig.Options{})
		if err != nil {
			return nil, err
		}
		s.ambient.Store(&ambient)
	}
	return s.ambient.Load(), nil
}

// s3File is a remoteFile in S3.
type s3File struct {
	address
	client     *s3.Client
	encryption s3client.Encryption
}

func (s *storage) inS3(ctx context.Context, settings map[string]string, at address) (_ remoteFile, err error) {
	f := s3File{address: at}
	switch kind := strings.ToLower(settings["s3.sse.type"]); kind {
	case "", "none":
	case "s3":
		f.encryption, err = s3client.NewEncryption("AES256", "")
	case "kms":
		f.encryption, err = s3client.NewEncryption("aws:kms", settings["s3.sse.key"])
	default:
		err = fmt.Errorf("s3.sse.type=%s is not supported", kind)
	}
	if err == nil {
		f.client, err = s.client(ctx, settings)
	}
	return f, err
}

func (f s3File) put(ctx context.Context, data []byte) error {
	response, err := f.client.PutObject(ctx, &s3.PutObjectInput{
		Bucket: &f.bucket, Key: &f.path, Body: bytes.NewReader(data), ServerSideEncryption: f.encryption.Algorithm, SSEKMSKeyId: f.encryption.KeyID,
	})
	if err == nil && response.ETag == nil {
		err = errors.New("the response has no ETag, so it is not from an S3 server")
	}
	return err
}

func (f s3File) open(ctx context.Context, byteRange string) (io.ReadCloser, error) {
	request := &s3.GetObjectInput{Bucket: &f.bucket, Key: &f.path}
	if byteRange != "" {
		request.Range = &byteRange
	}
	response, err := f.client.GetObject(ctx, request)
	if err != nil {
		return nil, err
	}
	return response.Body, nil
}

func (f s3File) remove(ctx context.Context) error {
	_, err := f.client.DeleteObject(ctx, &s3.DeleteObjectInput{Bucket: &f.bucket, Key: &f.path})
	return err
}

func (f s3File) page(ctx context.Context, token string) (keys []string, next string, err error) {
	request := &s3.ListObjectsV2Input{Bucket: &f.bucket, Prefix: &f.path}
	if token != "" {
		request.ContinuationToken = &token
	}
	response, err := f.client.ListObjectsV2(ctx, request)
	if err != nil {
		return nil, "", err
	}
	if response.IsTruncated == nil || (*response.IsTruncated && response.NextContinuationToken == nil) {
		return nil, "", errors.New("the response is not a complete listing")
	}
	for _, o := range response.Contents {
		keys = append(keys, aws.ToString(o.Key))
	}
	return keys, aws.ToString(response.NextContinuationToken), nil
}

func (s3File) classify(err error) error {
	if identity.Permanent(err) {
		return err
	}
	var response interface{ HTTPStatusCode() int }
	if errors.As(err, &response) && response.HTTPStatusCode() == http.StatusForbidden {
		return fmt.Errorf("%w; the sink requires s3:PutObject and s3:GetObject, and s3:DeleteObject to expire snapshots", err)
	}
	return sdk.Retriable(err)
}
