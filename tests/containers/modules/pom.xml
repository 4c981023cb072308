<project>
  <modelVersion>4.0.0</modelVersion>
  <groupId>tests</groupId><artifactId>modules</artifactId><version>1</version>
  <packaging>pom</packaging>
  <dependencies>
    <dependency><groupId>org.testcontainers</groupId><artifactId>testcontainers-kafka</artifactId><version>2.0.2</version></dependency>
  </dependencies>
</project>
