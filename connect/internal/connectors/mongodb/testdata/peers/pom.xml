<!-- The two connectors need different versions of the Java driver, so each has a profile. -->
<project xmlns="http://maven.apache.org/POM/4.0.0">
  <modelVersion>4.0.0</modelVersion>
  <parent>
    <groupId>io.github.moldau</groupId>
    <artifactId>peers</artifactId>
    <version>1</version>
    <relativePath>../../../../../../tests/peers/java/pom.xml</relativePath>
  </parent>
  <artifactId>mongodb-events</artifactId>
  <dependencies>
    <dependency><groupId>io.debezium</groupId><artifactId>debezium-embedded</artifactId><version>3.3.0.Final</version></dependency>
  </dependencies>
  <profiles>
    <profile>
      <id>debezium</id>
      <dependencies>
        <dependency><groupId>io.debezium</groupId><artifactId>debezium-connector-mongodb</artifactId><version>3.3.0.Final</version></dependency>
      </dependencies>
    </profile>
    <profile>
      <id>mongodb</id>
      <dependencies>
        <dependency><groupId>org.mongodb.kafka</groupId><artifactId>mongo-kafka-connect</artifactId><version>2.0.1</version></dependency>
      </dependencies>
    </profile>
  </profiles>
</project>
