package s3

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"net/http"
	"reflect"
	"slices"
	"time"

	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/aws/middleware"
	"github.com/aws/aws-sdk-go-v2/service/s3"
	"github.com/aws/aws-sdk-go-v2/service/s3/types"
	"github.com/aws/smithy-go"
	smithyhttp "github.com/aws/smithy-go/transport/http"

	"github.com/moldau/moldau/connect/sdk"
)

// abortTimeout is how long a task may take to abort its uploads when it stops or loses partitions.
const abortTimeout = 5 * time.Second

// object is an open S3 object. It is buffered in memory, and uploaded in parts once it is large.
type object struct {
	*sink
	name    string
	origin  string // identifies the first record
	schema  *sdk.Schema
	buffer  bytes.Buffer
	encoder encoder
	closed  bool
	upload  *string
	parts   []types.CompletedPart
}

// originKey is the key of the object metadata that identifies an object's first record.
const originKey = "moldau-first-record"

// originOf identifies a record. The timestamp distinguishes the records of a recreated topic.
func originOf(r *sdk.Record) string {
	return fmt.Sprintf("%s+%d+%d+%d", r.From.Topic, r.From.Partition, r.Offset, r.Time.UnixMilli())
}

func (o *object) metadata() map[string]string { return map[string]string{originKey: o.origin} }

// checkOrigin returns an error if the object would overwrite an object that starts with a different
// record. After a restart, an object with the same first record is overwritten on purpose.
func (o *object) checkOrigin(ctx context.Context) error {
	head, err := call(ctx, o.sink, o.client.HeadObject, &s3.HeadObjectInput{Bucket: o.bucket(), Key: &o.name})
	if sdk.IsRetriable(err) {
		return err
	}
	if err != nil { // the object does not exist, or the optional s3:GetObject is not granted
		return nil
	}
	if other := head.Metadata[originKey]; other != "" && other != o.origin {
		return fmt.Errorf("the object %s holds other records (its first record is %s, not %s): if the topic was recreated, change topics.dir or file.name.prefix; if a transform gives several topics one name, remove the transform", o.name, other, o.origin)
	}
	return nil
}

// accepts reports whether the object can hold a value with schema s.
func (o *object) accepts(s *sdk.Schema) bool {
	if !o.format.typed || s == o.schema {
		return true
	}
	if !reflect.DeepEqual(s, o.schema) {
		return false
	}
	o.schema = s // the next value probably has the same pointer
	return true
}

func (s *sink) bucket() *string { return aws.String(s.Config.Text("s3.bucket.name")) }

// call sends one request within s3.request.timeout.ms, and classifies its error.
func call[In, Out any](ctx context.Context, s *sink, operation func(context.Context, *In, ...func(*s3.Options)) (*Out, error), in *In) (*Out, error) {
	ctx, cancel := context.WithTimeout(ctx, s.Config.Millis("s3.request.timeout.ms"))
	defer cancel()
	out, err := operation(ctx, in)
	return out, classify(err)
}

// part uploads the buffer as a part if it is large enough.
func (o *object) part(ctx context.Context) error {
	if int64(o.buffer.Len()) < o.Config.Number("s3.part.size") {
		return nil
	}
	return o.send(ctx)
}

func (o *object) send(ctx context.Context) error {
	if o.upload == nil {
		o.abortOrphans(ctx)
		begun, err := call(ctx, o.sink, o.client.CreateMultipartUpload, &s3.CreateMultipartUploadInput{Bucket: o.bucket(), Key: &o.name, Metadata: o.metadata()})
		if err != nil {
			return err
		}
		o.upload = begun.UploadId
	}
	number := int32(len(o.parts) + 1)
	sent, err := call(ctx, o.sink, o.client.UploadPart, &s3.UploadPartInput{Bucket: o.bucket(), Key: &o.name, UploadId: o.upload, PartNumber: &number, Body: bytes.NewReader(o.buffer.Bytes())})
	if err != nil {
		return err
	}
	o.parts = append(o.parts, types.CompletedPart{ETag: sent.ETag, PartNumber: &number})
	o.buffer.Reset()
	return nil
}

// end completes the object. It returns nil when S3 has stored the object.
func (o *object) end(ctx context.Context) error {
	if !o.closed {
		if err := o.encoder.close(); err != nil { // writes to memory
			return err
		}
		o.closed = true
	}
	if err := o.checkOrigin(ctx); err != nil {
		return err
	}
	if o.upload == nil {
		_, err := call(ctx, o.sink, o.client.PutObject, &s3.PutObjectInput{Bucket: o.bucket(), Key: &o.name, Metadata: o.metadata(), Body: bytes.NewReader(o.buffer.Bytes())})
		return err
	}
	if o.buffer.Len() > 0 {
		if err := o.send(ctx); err != nil {
			return err
		}
	}
	completed, err := call(ctx, o.sink, o.client.CompleteMultipartUpload, &s3.CompleteMultipartUploadInput{
		Bucket: o.bucket(), Key: &o.name, UploadId: o.upload, MultipartUpload: &types.CompletedMultipartUpload{Parts: o.parts},
	})
	if err != nil {
		return err
	}
	// S3 sends the status 200 before it assembles the object, so only the body confirms the upload.
	if resp, ok := middleware.GetRawResponse(completed.ResultMetadata).(*smithyhttp.Response); ok && resp.ContentLength == 0 {
		return sdk.Retriable(errors.New("the server did not confirm the multipart upload of " + o.name))
	}
	return nil
}

// abort aborts the object's multipart upload, if there is one. S3 charges for the parts until then.
func (o *object) abort(ctx context.Context) {
	if o.upload != nil {
		o.abortUpload(ctx, o.upload)
	}
}

func (o *object) abortUpload(ctx context.Context, id *string) {
	_, err := call(ctx, o.sink, o.client.AbortMultipartUpload, &s3.AbortMultipartUploadInput{Bucket: o.bucket(), Key: &o.name, UploadId: id})
	if err != nil && errorCode(err) != "NoSuchUpload" {
		o.Logger.Warn("cannot abort a multipart upload; grant s3:AbortMultipartUpload, or add a lifecycle rule to the bucket", "object", o.name, "error", err)
	}
}

// abortOrphans aborts the uploads of the same object that a killed task has left behind.
func (o *object) abortOrphans(ctx context.Context) {
	listed, err := call(ctx, o.sink, o.client.ListMultipartUploads, &s3.ListMultipartUploadsInput{Bucket: o.bucket(), Prefix: &o.name})
	if err != nil { // s3:ListBucketMultipartUploads is optional
		o.Logger.Debug("cannot list the multipart uploads", "object", o.name, "error", err)
		return
	}
	for _, u := range listed.Uploads {
		if aws.ToString(u.Key) == o.name {
			o.abortUpload(ctx, u.UploadId)
		}
	}
}

func errorCode(err error) string {
	var apiErr smithy.APIError
	if errors.As(err, &apiErr) {
		return apiErr.ErrorCode()
	}
	return ""
}

// classify marks connection failures, throttling and server-side errors as retriable.
func classify(err error) error {
	var response interface{ HTTPStatusCode() int }
	if !errors.As(err, &response) {
		return sdk.Retriable(err)
	}
	status := response.HTTPStatusCode() // 200 if CompleteMultipartUpload reports an error in its body
	if status < 300 || status >= 500 || status == http.StatusRequestTimeout || status == http.StatusConflict || status == http.StatusTooManyRequests ||
		slices.Contains([]string{"RequestTimeout", "IncompleteBody", "BadDigest", "ExpiredToken", "RequestTimeTooSkewed"}, errorCode(err)) {
		return sdk.Retriable(err)
	}
	return err
}
