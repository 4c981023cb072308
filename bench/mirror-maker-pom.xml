<project>
  <modelVersion>4.0.0</modelVersion>
  <groupId>bench</groupId><artifactId>mirror</artifactId><version>1</version>
  <packaging>pom</packaging>
  <dependencies>
    <dependency><groupId>org.apache.kafka</groupId><artifactId>connect-mirror</artifactId><version>4.3.2</version></dependency>
  </dependencies>
</project>
