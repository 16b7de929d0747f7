// Package services defines the scenarios of the services, mirrors and Streams. The core guest omits it.
package services
