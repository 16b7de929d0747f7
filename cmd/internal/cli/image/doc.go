// Package image implements "moldau container", the default command of the container image, and the
// commands that the image's scripts call.
package image
