// Package topicadmin creates topics and partitions.
//
// It is the part of package admin that services and libraries need. It uses no clock and imports no
// security code, so simulated code and users' Streams applications can link it.
package topicadmin
