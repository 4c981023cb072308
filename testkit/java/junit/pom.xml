<project xmlns="http://maven.apache.org/POM/4.0.0">
  <modelVersion>4.0.0</modelVersion>
  <parent>
    <groupId>ottla</groupId><artifactId>ottla-parent</artifactId><version>0.0.0</version>
  </parent>
  <artifactId>ottla-junit</artifactId>
  <dependencies>
    <dependency>
      <groupId>com.grack</groupId><artifactId>nanojson</artifactId><version>1.10</version>
    </dependency>
  </dependencies>
</project>
