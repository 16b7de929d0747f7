<?xml version="1.0" encoding="UTF-8"?>
<!-- Google's Protobuf library and its classes for the google.type messages. -->
<project xmlns="http://maven.apache.org/POM/4.0.0">
  <modelVersion>4.0.0</modelVersion>
  <parent>
    <groupId>io.github.moldau</groupId>
    <artifactId>peers</artifactId>
    <version>1</version>
  </parent>
  <artifactId>protobuf-peers</artifactId>
  <packaging>pom</packaging>
  <dependencies>
    <dependency>
      <groupId>com.google.protobuf</groupId>
      <artifactId>protobuf-java</artifactId>
      <version>4.37.1</version>
    </dependency>
    <dependency>
      <groupId>com.google.api.grpc</groupId>
      <artifactId>proto-google-common-protos</artifactId>
      <version>2.85.0</version>
    </dependency>
  </dependencies>
</project>
