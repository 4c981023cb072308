<!-- A release of early 2023. -->
<project>
  <modelVersion>4.0.0</modelVersion>
  <groupId>tests</groupId><artifactId>spring_kafka-old</artifactId><version>1</version>
  <packaging>pom</packaging>
  <parent>
    <groupId>org.springframework.boot</groupId><artifactId>spring-boot-starter-parent</artifactId>
    <version>3.0.2</version><relativePath/>
  </parent>
  <dependencies>
    <dependency>
      <groupId>org.springframework.boot</groupId><artifactId>spring-boot-starter</artifactId>
    </dependency>
    <dependency>
      <groupId>org.springframework.kafka</groupId><artifactId>spring-kafka</artifactId>
    </dependency>
  </dependencies>
</project>
