package recovery

import (
	"bytes"
	"encoding/base64"
	"errors"
	"fmt"
	"io"
	"regexp"
	"strconv"

	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/service/s3"
	"github.com/aws/aws-sdk-go-v2/service/s3/types"

	"github.com/moldau/moldau/tests/s3peer"
)

// eachObject calls a function for the primary's objects whose names match a pattern. There must be one.
func (s *scenario) eachObject(pattern string, minBytes int64, call func(types.Object)) {
	s.Helper()
	found, names := false, regexp.MustCompile(pattern)
	pages := s3.NewListObjectsV2Paginator(s.bucket.Client, &s3.ListObjectsV2Input{Bucket: aws.String(s3peer.Name), Prefix: aws.String("prod/")})
	for pages.HasMorePages() {
		page, err := pages.NextPage(s.Context())
		must(s.T, err)
		for _, o := range page.Contents {
			if names.MatchString(*o.Key) && *o.Size >= minBytes {
				found = true
				call(o)
			}
		}
	}
	if !found {
		s.Fatalf("no object matches %s", pattern)
	}
}

func (s *scenario) deleteObject(o types.Object) {
	_, err := s.bucket.Client.DeleteObject(s.Context(), &s3.DeleteObjectInput{Bucket: aws.String(s3peer.Name), Key: o.Key})
	must(s.T, err)
}

// corruptObject changes the byte in the middle of an object.
func (s *scenario) corruptObject(o types.Object) {
	got, err := s.bucket.Client.GetObject(s.Context(), &s3.GetObjectInput{Bucket: aws.String(s3peer.Name), Key: o.Key})
	if _, deleted := errors.AsType[*types.NoSuchKey](err); deleted {
		return
	}
	must(s.T, err)
	data, err := io.ReadAll(got.Body)
	must(s.T, errors.Join(err, got.Body.Close()))
	data[len(data)/2] ^= 0xff
	_, err = s.bucket.Client.PutObject(s.Context(), &s3.PutObjectInput{Bucket: aws.String(s3peer.Name), Key: o.Key, Body: bytes.NewReader(data)})
	must(s.T, err)
}

// corruptLargeObjects corrupts the backup's copies of the record of writeLarge.
func (s *scenario) corruptLargeObjects() {
	s.eachObject("/backup/data/", largeBytes, s.corruptObject)
}

func lostManifest(s *scenario) {
	c := s.primary()
	c.backUp()
	listed, err := c.admin().ListTopics(s.Context(), "orders")
	must(s.T, err)
	id := listed["orders"].ID
	manifests := "/" + base64.RawURLEncoding.EncodeToString(id[:]) + `/%d/.*\.manifest$`
	s.eachObject(fmt.Sprintf(manifests, 0), 0, s.deleteObject)
	s.eachObject(fmt.Sprintf(manifests, 1), 0, s.corruptObject)
	c.fail("moldau backup verify")

	s.contains(c.step("store rebuild"), "orders-0", "orders-1", "nothing is lost", "nothing was changed")
	rebuild := s.next("--execute")
	c.requireDenied(rebuild, "RebuildManifest")
	c.interrupt(rebuild, printed("orders-1: keep"))
	c.interrupt(rebuild, printed("rebuilt orders-"))
	s.Log(c.run(rebuild))
	c.requireAudited("User:ANONYMOUS", "RebuildManifest", true)
	s.contains(c.step("backup now"), "whole")
	c.requireRecovered()
}

var plannedLoss = regexp.MustCompile(`(?m)^(\w+)-(\d): keep .*lost: offsets (\d+) to (\d+)$`)

func number(text string) int64 {
	n, _ := strconv.ParseInt(text, 10, 64) // the patterns match only digits
	return n
}

func lostStore(s *scenario) {
	c := s.primary()
	c.backUp()
	s.eachObject("", 0, s.deleteObject)
	c.write(3)
	restart := s.next("moldau start")
	for _, h := range c.hosts {
		c.restart(restart, h)
	}

	// A broker also removes uploaded segments of events if the host's disk is nearly full.
	local, err := c.admin().ListLocalLogStartOffsets(s.Context(), "orders", "events")
	must(s.T, err)
	plan := c.step("store replace")
	s.contains(plan, "lost: the restore points", "nothing was changed")
	for _, m := range plannedLoss.FindAllStringSubmatch(plan, -1) {
		topic, partition, end := m[1], int32(number(m[2])), number(m[4])+1
		if end > local[topic][partition].Offset {
			s.Errorf("the plan loses records that are on the leader's disk: %s", m[0])
		}
		s.ledger.forget(topic, partition, number(m[3]), end)
	}
	replace := s.next("--execute")
	c.requireDenied(replace, "ReplaceStore")
	c.interrupt(replace, printed("replaced the store"))
	c.interrupt(replace, printed("rebuilt "))
	s.contains(c.run(replace), "stored a whole backup")
	c.requireAudited("User:ANONYMOUS", "ReplaceStore", true)
	c.store = "prod-2"
	c.restart(startCommand, c.hosts[2])
	c.requireRecovered()
}
