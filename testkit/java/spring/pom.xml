<project xmlns="http://maven.apache.org/POM/4.0.0">
  <modelVersion>4.0.0</modelVersion>
  <parent>
    <groupId>ottla</groupId><artifactId>ottla-parent</artifactId><version>0.0.0</version>
  </parent>
  <artifactId>ottla-spring</artifactId>
  <description>Runs tests with @EmbeddedKafka on Ottla. List it before spring-kafka-test.</description>
  <dependencies>
    <dependency>
      <groupId>ottla</groupId><artifactId>ottla-junit</artifactId><version>0.0.0</version>
    </dependency>
    <dependency>
      <groupId>org.springframework.kafka</groupId><artifactId>spring-kafka-test</artifactId>
      <version>4.2.1</version><scope>provided</scope>
      <exclusions><exclusion><groupId>*</groupId><artifactId>*</artifactId></exclusion></exclusions>
    </dependency>
    <dependency>
      <groupId>org.springframework</groupId><artifactId>spring-beans</artifactId>
      <version>7.1.1</version><scope>provided</scope>
    </dependency>
    <dependency>
      <groupId>org.apache.kafka</groupId><artifactId>kafka-clients</artifactId>
      <version>4.4.0</version><scope>provided</scope>
    </dependency>
  </dependencies>
</project>
