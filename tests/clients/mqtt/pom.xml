<project>
  <modelVersion>4.0.0</modelVersion>
  <groupId>test</groupId><artifactId>mqtt</artifactId><version>1</version>
  <packaging>pom</packaging>
  <dependencies>
    <dependency><groupId>com.hivemq</groupId><artifactId>hivemq-mqtt-client</artifactId><version>1.4.2</version></dependency>
    <!-- The version of the client's other Netty modules. -->
    <dependency>
      <groupId>io.netty</groupId><artifactId>netty-codec-http</artifactId>
      <version>4.1.140.Final</version>
    </dependency>
  </dependencies>
</project>
