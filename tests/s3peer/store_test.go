package s3peer

import (
	"errors"
	"fmt"
	"strings"
	"sync"
	"testing"

	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/service/s3"

	"github.com/moldau/moldau/disk/object"
	"github.com/moldau/moldau/disk/object/storeurl"
	"github.com/moldau/moldau/internal/testkit/peer"
)

func open(t *testing.T, url string) object.Store {
	t.Helper()
	s, err := storeurl.Open(t.Context(), url)
	if err != nil {
		t.Fatal(err)
	}
	return s
}

func TestRealServers(t *testing.T) {
	peer.Heavy(t)
	Setenv(t)
	for name, start := range Servers {
		t.Run(name, func(t *testing.T) {
			b := start(t)
			contract(t, b.URL)
			t.Run("several pages", func(t *testing.T) { testPages(t, open(t, b.URL("pages"))) })
			t.Run("mistakes", func(t *testing.T) { testMistakes(t, b) })
			t.Run("object lock", func(t *testing.T) {
				if _, err := b.Client.CreateBucket(t.Context(), &s3.CreateBucketInput{Bucket: aws.String("locked"), ObjectLockEnabledForBucket: aws.Bool(true)}); err != nil {
					t.Fatal(err)
				}
				if err := open(t, "s3://locked?endpoint="+b.Endpoint()).Put(t.Context(), "a", []byte("x")); err != nil {
					t.Error(err)
				}
			})
		})
	}
}

func testPages(t *testing.T, s object.Store) {
	const partitions, each = 7, 150
	var wg sync.WaitGroup
	for p := range partitions {
		wg.Go(func() {
			for i := range each {
				if err := s.Put(t.Context(), fmt.Sprintf("topic/%d/%03d", 1<<p, i), []byte("x")); err != nil {
					t.Error(err)
					return
				}
			}
		})
	}
	wg.Wait()
	if all, err := object.ListAll(t.Context(), s, "topic/"); err != nil || len(all) != partitions*each {
		t.Errorf("got %d objects and %v, want %d", len(all), err, partitions*each)
	}
}

func testMistakes(t *testing.T, b Bucket) {
	for _, c := range []struct {
		url, variable, value string
		want                 error
		remedy               string
	}{
		{b.URL("x"), "AWS_ACCESS_KEY_ID", "unknown", object.ErrCredentials, "AWS_ACCESS_KEY_ID"},
		{b.URL("x"), "AWS_SECRET_ACCESS_KEY", "wrong", object.ErrCredentials, "AWS_SECRET_ACCESS_KEY"},
		{"s3://missing?endpoint=" + b.Endpoint(), "AWS_REGION", "us-east-1", object.ErrNoBucket, "create it"},
	} {
		Setenv(t)
		t.Setenv(c.variable, c.value)
		s := open(t, c.url)
		_, listed := s.List(t.Context(), "", "", 1)
		_, read := s.Get(t.Context(), "a", 0, object.ToEnd)
		for i, err := range []error{listed, read} {
			if !errors.Is(err, c.want) || !strings.Contains(err.Error(), c.remedy) {
				t.Errorf("%s with %s=%s, call %d: got %v, want %v and %q", c.url, c.variable, c.value, i, err, c.want, c.remedy)
			}
		}
	}
}
