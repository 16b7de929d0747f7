// Package topicrestore copies a topic from a cluster's backup into that cluster (ADR 0077).
//
// The new topic is a mirror topic whose source is a restore point, and its last step is a promotion.
// The topic's state and its log end offsets are the only progress, so every step can be repeated.
package topicrestore
