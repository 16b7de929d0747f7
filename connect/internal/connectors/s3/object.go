package s3

import (
	"bytes"
	"context"
	"fmt"
	"reflect"
	"time"

	"github.com/moldau/moldau/connect/sdk"
	"github.com/moldau/moldau/internal/httpclient/blob"
)

// abortTimeout is how long a task may take to abort its uploads when it stops or loses partitions.
const abortTimeout = 5 * time.Second

// object is an open object. It is buffered in memory, and uploaded in parts once it is large.
type object struct {
	*sink
	name    string
	origin  string // identifies the first record
	schema  *sdk.Schema
	buffer  bytes.Buffer
	encoder encoder
	state   objectState
	upload  blob.Upload
	parts   int
}

type objectState uint8

const (
	objectOpen   objectState = iota
	objectClosed             // the buffer has the end of the object
	objectStored
)

// originOf identifies a record. The timestamp distinguishes the records of a recreated topic.
func originOf(r *sdk.Record) string {
	return fmt.Sprintf("%s+%d+%d+%d", r.From.Topic, r.From.Partition, r.Offset, r.Time.UnixMilli())
}

// checkOrigin returns an error if the object would overwrite an object that starts with a different
// record. After a restart, an object with the same first record is overwritten on purpose.
func (o *object) checkOrigin(ctx context.Context) error {
	var other string
	err := o.call(ctx, func(ctx context.Context) (err error) {
		other, err = o.to.Origin(ctx, o.name)
		return err
	})
	if sdk.IsRetriable(err) {
		return err
	}
	if err != nil { // the object does not exist, or the optional permission to read it is missing
		return nil
	}
	return o.mayReplace(other)
}

// mayReplace returns an error unless the other object with the same name has the same origin, or none.
func (o *object) mayReplace(other string) error {
	if other != "" && other != o.origin {
		return fmt.Errorf("the object %s holds other records (its first record is %s, not %s): if the topic was recreated, change topics.dir or file.name.prefix; if a transform gives several topics one name, remove the transform", o.name, other, o.origin)
	}
	return nil
}

// claim keeps another partition from completing an object with the same name at the same time. checkOrigin would miss
// that.
func (o *object) claim() (release func(), err error) {
	o.mu.Lock()
	defer o.mu.Unlock()
	if err := o.mayReplace(o.completing[o.name]); err != nil {
		return nil, err
	}
	o.completing[o.name] = o.origin
	return func() {
		o.mu.Lock()
		defer o.mu.Unlock()
		delete(o.completing, o.name)
	}, nil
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

// call runs one operation within the request timeout, and marks a temporary error as retriable.
func (o *object) call(ctx context.Context, operation func(context.Context) error) error {
	ctx, cancel := context.WithTimeout(ctx, o.Config.Millis(o.vendor.timeoutKey))
	defer cancel()
	if err := operation(ctx); err != nil {
		return o.vendor.classify(fmt.Errorf("cannot write %s: %w", o.name, err))
	}
	return nil
}

// part uploads the buffer as a part if it is large enough.
func (o *object) part(ctx context.Context) error {
	if int64(o.buffer.Len()) < o.partSize {
		return nil
	}
	return o.call(ctx, func(ctx context.Context) error {
		if o.upload == nil {
			upload, err := o.to.Begin(ctx, o.name, o.origin)
			if err != nil {
				return err
			}
			o.upload = upload
		}
		n, err := o.upload.Add(ctx, o.buffer.Bytes())
		if err != nil {
			return err
		}
		o.parts++
		data := o.buffer.Bytes()
		o.buffer.Truncate(copy(data, data[n:]))
		return nil
	})
}

// end completes the object. It returns nil when the object is stored.
func (o *object) end(ctx context.Context) error {
	if o.state == objectOpen {
		if err := o.encoder.close(); err != nil { // writes to memory
			return err
		}
		o.state = objectClosed
	}
	release, err := o.claim()
	if err != nil {
		return err
	}
	defer release()
	if err := o.checkOrigin(ctx); err != nil {
		return err
	}
	return o.call(ctx, func(ctx context.Context) error {
		if o.upload == nil {
			return o.to.Put(ctx, o.name, o.origin, o.buffer.Bytes())
		}
		return o.upload.Complete(ctx, o.buffer.Bytes())
	})
}

// abort aborts the object's upload, if there is one. S3 charges for the parts until then.
func (o *object) abort(ctx context.Context) {
	if o.upload == nil {
		return
	}
	if err := o.upload.Abort(ctx); err != nil {
		o.Logger.Warn("cannot abort a multipart upload", "object", o.name, "error", err)
	}
}
