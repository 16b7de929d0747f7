package s3

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net/http"
	"slices"

	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/aws/middleware"
	"github.com/aws/aws-sdk-go-v2/service/s3"
	"github.com/aws/aws-sdk-go-v2/service/s3/types"
	"github.com/aws/smithy-go"
	smithyhttp "github.com/aws/smithy-go/transport/http"

	"github.com/moldau/moldau/connect/sdk"
	"github.com/moldau/moldau/internal/httpclient/blob"
	"github.com/moldau/moldau/internal/httpclient/s3client"
	"github.com/moldau/moldau/internal/security/identity"
)

// amazonWriter implements blob.Writer with the AWS SDK, which also supports directory buckets and
// access points.
type amazonWriter struct {
	client     *s3.Client
	bucket     *string
	encryption s3client.Encryption
	logger     *slog.Logger
}

func (*amazonWriter) CheckKey(string) error { return nil }

func (w *amazonWriter) Origin(ctx context.Context, key string) (string, error) {
	head, err := w.client.HeadObject(ctx, &s3.HeadObjectInput{Bucket: w.bucket, Key: &key})
	if err != nil {
		return "", err
	}
	return head.Metadata[blob.OriginKey], nil
}

func (w *amazonWriter) Put(ctx context.Context, key, origin string, parts ...[]byte) error {
	if len(parts) != 1 {
		parts = [][]byte{slices.Concat(parts...)}
	}
	_, err := w.client.PutObject(ctx, &s3.PutObjectInput{
		Bucket: w.bucket, Key: &key, Metadata: map[string]string{blob.OriginKey: origin}, Body: bytes.NewReader(parts[0]),
		ServerSideEncryption: w.encryption.Algorithm, SSEKMSKeyId: w.encryption.KeyID,
	})
	return err
}

func (w *amazonWriter) Begin(ctx context.Context, key, origin string) (blob.Upload, error) {
	w.abortOrphans(ctx, key)
	begun, err := w.client.CreateMultipartUpload(ctx, &s3.CreateMultipartUploadInput{
		Bucket: w.bucket, Key: &key, Metadata: map[string]string{blob.OriginKey: origin},
		ServerSideEncryption: w.encryption.Algorithm, SSEKMSKeyId: w.encryption.KeyID,
	})
	if err != nil {
		return nil, err
	}
	return &amazonUpload{amazonWriter: w, key: &key, id: begun.UploadId}, nil
}

// abortOrphans aborts the uploads of the same object that a killed task has left behind.
func (w *amazonWriter) abortOrphans(ctx context.Context, key string) {
	ctx, cancel := context.WithTimeout(ctx, abortTimeout)
	defer cancel()
	listed, err := w.client.ListMultipartUploads(ctx, &s3.ListMultipartUploadsInput{Bucket: w.bucket, Prefix: &key})
	if err != nil { // s3:ListBucketMultipartUploads is optional
		w.logger.Debug("cannot list the multipart uploads", "object", key, "error", err)
		return
	}
	for _, u := range listed.Uploads {
		if aws.ToString(u.Key) != key {
			continue
		}
		orphan := amazonUpload{amazonWriter: w, key: &key, id: u.UploadId}
		if err := orphan.Abort(ctx); err != nil {
			w.logger.Warn("cannot abort a multipart upload", "object", key, "error", err)
		}
	}
}

// amazonUpload is a multipart upload.
type amazonUpload struct {
	*amazonWriter
	key, id *string
	parts   []types.CompletedPart
	whole   bool // parts includes the last part
}

func (u *amazonUpload) Add(ctx context.Context, data []byte) (int, error) {
	number := int32(len(u.parts) + 1)
	sent, err := u.client.UploadPart(ctx, &s3.UploadPartInput{Bucket: u.bucket, Key: u.key, UploadId: u.id, PartNumber: &number, Body: bytes.NewReader(data)})
	if err != nil {
		return 0, err
	}
	u.parts = append(u.parts, types.CompletedPart{ETag: sent.ETag, PartNumber: &number})
	return len(data), nil
}

func (u *amazonUpload) Complete(ctx context.Context, rest []byte) error {
	if len(rest) > 0 && !u.whole {
		if _, err := u.Add(ctx, rest); err != nil {
			return err
		}
		u.whole = true
	}
	completed, err := u.client.CompleteMultipartUpload(ctx, &s3.CompleteMultipartUploadInput{
		Bucket: u.bucket, Key: u.key, UploadId: u.id, MultipartUpload: &types.CompletedMultipartUpload{Parts: u.parts},
	})
	if err != nil {
		return err
	}
	// S3 sends the status 200 before it assembles the object, so only the body confirms the upload.
	if resp, ok := middleware.GetRawResponse(completed.ResultMetadata).(*smithyhttp.Response); ok && resp.ContentLength == 0 {
		return errors.New("the server did not confirm the multipart upload")
	}
	return nil
}

func (u *amazonUpload) Abort(ctx context.Context) error {
	_, err := u.client.AbortMultipartUpload(ctx, &s3.AbortMultipartUploadInput{Bucket: u.bucket, Key: u.key, UploadId: u.id})
	if err != nil && errorCode(err) != "NoSuchUpload" {
		return fmt.Errorf("%w; grant s3:AbortMultipartUpload, or add a lifecycle rule to the bucket", err)
	}
	return nil
}

func errorCode(err error) string {
	var apiErr smithy.APIError
	if errors.As(err, &apiErr) {
		return apiErr.ErrorCode()
	}
	return ""
}

// classifyAmazon marks connection failures, throttling and server-side errors as retriable.
func classifyAmazon(err error) error {
	if identity.Permanent(err) {
		return err
	}
	var response interface{ HTTPStatusCode() int }
	if identity.Temporary(err) || !errors.As(err, &response) {
		return sdk.Retriable(err)
	}
	status := response.HTTPStatusCode() // 200 if CompleteMultipartUpload reports an error in its body
	if status < 300 || status >= 500 || status == http.StatusRequestTimeout || status == http.StatusConflict || status == http.StatusTooManyRequests ||
		slices.Contains([]string{"RequestTimeout", "IncompleteBody", "BadDigest", "ExpiredToken", "RequestTimeTooSkewed"}, errorCode(err)) {
		return sdk.Retriable(err)
	}
	return err
}
